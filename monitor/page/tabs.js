// The tabs of an app of entities: its commands and calls, the engine, and with states SQL and each kind.
// Any other app has one page, and no tabs.

import { query } from "./census.js";
import { $, patch } from "./dom.js";
import { link } from "./entity.js";

const engineHash = "?tab=engine", sqlHash = "?tab=sql";

// otherTabs has the tabs of the front page but the first, by their fragments.
export const otherTabs = new Map([[engineHash, "engine"], [sqlHash, "sql"]]);

// It stays true, since members that are silent or have just started list no commands.
let hasEntities = false;

// chosenKind returns the kind that a fragment lists, or of which it names an entity.
function chosenKind(hash) {
  const wish = new URLSearchParams(hash.startsWith("?") ? hash : "");
  return wish.get("kind") ?? hash.replace(/^%22/, "").split("/")[0];
}

// showTabs returns what the front page is to show: "service", "engine", "sql" or "stream".
export function showTabs({ Kinds, Members, States }) {
  hasEntities ||= Boolean(Kinds) || Members.some(({ Status }) => Status.Commands?.length || Status.Calls?.length);
  if (!hasEntities) {
    $("front").dataset.tab = "stream";
    return "stream";
  }

  const hash = location.hash.slice(1);
  const fronts = { service: link("", "Overview"), engine: link(engineHash, "Engine") };
  if (States) fronts.sql = link(sqlHash, "SQL");
  const tab = otherTabs.get(hash) in fronts ? otherTabs.get(hash) : "service";
  const kinds = new Map(Kinds?.map((kind) => [kind, link(query({ kind }), kind)]));
  const chosen = $("front").hidden ? kinds.get(chosenKind(hash)) : fronts[tab];
  chosen?.setAttribute("aria-current", "true");
  patch($("kinds"), [...Object.values(fronts), ...kinds.values()]);

  $("entity-nav").hidden = false;
  $("search").hidden = !Kinds;
  $("front").dataset.tab = tab;
  return tab;
}
