// The types of sheaf.js, the client of Sheaf's package web. Keep this file beside that one.

/**
 * Is `fetch`, but tries again while the server is away, with one Idempotency-Key. An attempt gets 45 seconds.
 * It gives up after two minutes, and the request may then have been applied.
 */
export function once(input: RequestInfo | URL, init?: RequestInit): Promise<Response>;

/**
 * The URL of a route. A function is called for each connection, so it can add a fresh ticket. If it throws,
 * the stream ends with that error.
 */
export type Address = string | URL | (() => string | URL | Promise<string | URL>);

/** Why the server has refused or ended a stream. Its message is the server's `detail`. */
export interface Problem extends Error {
  status: number;
  /** Such as "denied", "refused", "invalid", "full" or "ended". A proxy's response has none. */
  code?: string;
  /** The name that Config.Reasons gives a refusal. */
  reason?: string;
  /** Of the line in the server's log that has the cause. */
  id?: string;
}

export interface FollowListener<Message> {
  /** Gets each row of web.Follow, or the newest state of web.States, which is null without an entity. */
  message?(message: Message): void;
  /** The log cannot continue: drop all rows that you have. */
  gap?(): void;
  /** The server cannot show a row or a state. The stream goes on. */
  error?(text: string): void;
  /** The stream has gained or lost its connection. */
  live?(isLive: boolean): void;
  /** An event of any other type goes to the function of that name, with its parsed JSON. */
  [type: string]: ((data: any) => void) | undefined;
}

/**
 * Reads a stream of events, and resumes it after any break, on any member. It uses a WebSocket, unless `init`
 * has headers or no socket gets through. A connection gets 20 seconds to open, and may be silent for 45.
 *
 * The promise resolves once `init.signal` has aborted. It rejects with a {@link Problem} if the server denies
 * the stream, and with the error of a listener that throws.
 */
export function follow<Message = any>(url: Address, on: FollowListener<Message>, init?: RequestInit): Promise<void>;

/** What has changed in a map. If `all` is true, `set` has all its rows, as after each new connection. */
export interface MapChange<Row> {
  all: boolean;
  set: Record<string, Row>;
  removed: string[];
}

export interface MapListener<Row> {
  /** Gets all rows by their keys, which are texts, after each change. The Map is the same each time, and unsorted. */
  rows?(all: ReadonlyMap<string, Row>, change: MapChange<Row>): void;
  /** The rows may be outdated, or the server cannot show one. The stream goes on. */
  error?(text: string): void;
  /** The stream has gained or lost its connection. */
  live?(isLive: boolean): void;
}

/** Keeps a copy of the map of a web.FollowMap. It connects and ends as {@link follow} does. */
export function followMap<Row = any>(url: Address, on: MapListener<Row>, init?: RequestInit): Promise<void>;

export interface JoinListener<Peer> {
  /** Gets what all presences show, this one too, by their ids. The Map is the same each time. */
  peers?(all: ReadonlyMap<string, Peer>): void;
  /** The presence has gained or lost its connection. */
  live?(isLive: boolean): void;
}

export interface Presence<Value> {
  /** Undefined until the page has joined. It changes if the page was away for so long that it joins anew. */
  readonly id: string | undefined;
  /** Replaces the value of this presence. Call it as often as you like. It throws above 1,024 bytes of JSON. */
  show(value: Value): void;
  leave(): void;
  /** Resolves after `leave`. Rejects with a {@link Problem} if the server refuses or ends the presence. */
  readonly ended: Promise<void>;
}

/**
 * Keeps a presence of web.Join until the page goes, or leaves. It resumes after any break, on any member.
 * It throws if the visit has more than 1,024 bytes of JSON.
 */
export function join<Value = any, Peer = any>(url: Address, visit: unknown, on?: JoinListener<Peer>): Presence<Value>;
