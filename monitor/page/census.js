// The entities of a kind in the order of their keys, with counts by status. Each answer covers some vnodes.
import { whole } from "./charts.js";
import { ask, element } from "./dom.js";
import { link, statusPill } from "./entity.js";

const pageSize = 50;
export const query = (values) => `?${new URLSearchParams(values)}`;

function filters(kind, chosen, counts) {
  const total = [...counts.values()].reduce((sum, n) => sum + n, 0);
  const filter = (status, count) => {
    const a = link(query({ kind, status }), "");
    a.append(statusPill(status || "all"), ` ${whole(count)}`);
    if (status === chosen) a.setAttribute("aria-current", "true");
    return a;
  };
  const each = [...counts.keys()].sort().map((status) => filter(status, counts.get(status)));
  return Object.assign(element("p", "", filter("", total), ...each), { id: "statuses" });
}

// census calls show with the filters, the entities and the footer, again after each answer.
export async function census(kind, status, from, isCurrent, show) {
  const counts = new Map();
  let first = [], matches = 0, after = "";
  do {
    const part = await ask(`census${query({ kind, status, from, after })}`);
    if (!isCurrent()) return;
    for (const [name, count] of Object.entries(part.Counts)) counts.set(name, count + (counts.get(name) ?? 0));
    matches += part.Entities.length + part.More;
    first.push(...part.Entities.map((entity, i) => ({ entity, order: part.Order[i] })));
    first = first.sort((a, b) => (a.order < b.order ? -1 : 1)).slice(0, pageSize);
    after = part.Next;

    let footer = matches === 0 && "There is none.";
    if (after) footer = `Counting, ${part.Percent}%`;
    else if (matches > pageSize) footer = link(query({ kind, status, from: first.at(-1).entity.Key }), "Next page");
    show(filters(kind, status, counts), first.map((x) => x.entity), footer);
  } while (after);
}
