// Uses all that sheaf.d.ts declares, rightly and wrongly. It is only compiled.
import {follow, followMap, join, once, type Problem} from "./sheaf.js";

type Point = {X: number, Y: number};

const response: Response = await once("/rooms/a/messages", {method: "POST"});

await follow<Point>(async () => "/points?ticket=a", {
  message: point => point.X.toFixed(),
  gap() {},
  error: text => text.trim(),
  live: isLive => isLive.valueOf(),
  further: (keys: string[]) => keys.length,
}, {signal: AbortSignal.timeout(1)});

// @ts-expect-error: a Point has no Z
await follow<Point>("/points", {message: point => point.Z});

await followMap<Point>("/points", {
  rows: (all, change) => [all.get(change.removed[0])?.X, change.all && change.set.a.Y],
  error: text => text.trim(),
  live: isLive => isLive.valueOf(),
});

const me = join<Point, Point & {Name: string}>(new URL("/boards/a", response.url), {Name: "Ann"}, {
  peers: all => all.get(me.id ?? "")?.Name.trim(),
});
me.show({X: 1, Y: 2});
me.leave();
me.ended.catch((problem: Problem) => problem.status === 422 && problem.code === "full");

// @ts-expect-error: it is no Point
me.show("here");
