// The history of an entity as a timeline: the newest turn first, each with its steps in their order.

import { span } from "./charts.js";
import { element, keyed } from "./dom.js";
import { clock, sender } from "./entity.js";

// timed adds the start and the end of a line, in milliseconds.
function timed(line) {
  const end = Date.parse(line.At);
  const took = Number(line.Took?.rawJSON ?? line.Took ?? 0) / 1e6;
  return { ...line, start: end - took, end, steps: [] };
}

// around returns a turn for steps whose command has no line.
function around(steps, fields) {
  const start = Math.min(...steps.map((step) => step.start));
  const end = Math.max(...steps.map((step) => step.end));
  return { start, end, steps, ...fields };
}

// turnsOf returns the turns, the oldest first. The lines of steps precede that of their command, but
// other turns may come in between, such as one that passes the holder. So a turn takes only the steps
// that have begun within its own time.
function turnsOf(e) {
  const turns = [];
  let loose = [];
  const take = (since) => {
    const own = loose.filter((step) => step.start >= since);
    loose = loose.filter((step) => step.start < since);
    return own.sort((a, b) => a.start - b.start);
  };
  for (const line of (e.History ?? []).toReversed().map(timed)) {
    if (line.Kind === "step") {
      loose.push(line);
      continue;
    }
    if (line.Kind !== "call") line.steps = take(line.start); // the method Done has no steps
    turns.push(line);
  }

  const holder = e.Hold?.Holder;
  const start = Date.parse(holder?.Since ?? e.At);
  const ofHolder = holder ? take(start) : [];

  // The command of the others may have left the history, or have ended without a line.
  if (loose.length > 0) {
    const rest = around(loose, { Name: "Steps", Kind: "of a command that is not recorded", unknown: true });
    const next = turns.findIndex((turn) => turn.end > rest.end);
    turns.splice(next < 0 ? turns.length : next, 0, rest);
  }
  const lasting = (x, fields) => ({
    Name: x.Type.slice(x.Type.indexOf(".") + 1), // lines have no kind
    start: Date.parse(x.Since ?? e.At), end: Date.parse(e.At), steps: [], running: true, ...fields,
  });
  for (const draft of e.Hold?.Drafts ?? []) turns.push(lasting(draft, { Kind: "draft", Sender: draft.From }));
  if (holder) turns.push(lasting(holder, { Kind: "command", steps: ofHolder }));
  return turns;
}

// outcomeOf returns a word and its tone.
function outcomeOf(line) {
  if (line.running) return ["running", "busy"];
  if (line.unknown) return ["unknown", "unknown"];
  return line.Failure ? ["failed", "grave"] : ["done", "good"];
}

// track places a line within the time of its turn.
function track(line, turn) {
  const length = turn.end - turn.start;
  if (length <= 0 || turn.steps.length === 0) return element("div", ""); // a lone bar would say nothing
  const bar = element("span", line.running ? "lasting" : "");
  bar.style.left = `${(99 * (line.start - turn.start)) / length}%`;
  bar.style.width = `${(99 * (line.end - line.start)) / length}%`;
  return element("div", "track", bar);
}

function about(line, kinds) {
  const isCall = line.Kind === "step" && !line.To;
  const part = (word, node) => element("span", "", ` ${word} `, node);
  return element("span", "quiet",
    isCall ? "call" : line.Kind,
    line.To && part("to", sender(line.To, kinds)),
    line.Step && part("in step", element("bdi", "", line.Step)),
    line.User && part("by", element("bdi", "user", line.User)),
    line.Sender && part("from", sender(line.Sender, kinds)));
}

function row(line, turn, e, kinds) {
  const [outcome, tone] = outcomeOf(line);
  const isTurn = line === turn;
  const took = line.end - line.start;

  // A command often returns the error of its step, which is shown there.
  const isRepeated = isTurn && turn.steps.some((step) => step.Failure === line.Failure);
  return element("div", `moment ${tone} ${isTurn ? "turn" : "step"}`,
    clock(new Date(line.start).toISOString(), e.At),
    element("p", "what", element("b", "", line.Name), " ", about(line, kinds)),
    element("span", "pill", outcome),
    track(line, turn),
    element("p", "lasted", took > 0 && span(took * 1e6)),
    line.Failure && !isRepeated && element("p", "error", line.Failure),
    isTurn && line.Trace && element("p", "quiet trace", `trace ${line.Trace}`));
}

export function historyList(e, kinds) {
  const items = turnsOf(e).reverse().map((turn) => {
    const rows = [turn, ...turn.steps].map((line) => row(line, turn, e, kinds));
    return keyed(`${turn.start} ${turn.Name}`, element("li", "", ...rows));
  });
  return Object.assign(element("ol", "scroll", ...items), { tabIndex: 0 });
}
