import {$, money, request, row, say} from "./common.js";

const get = async (path, query) => (await request("GET", `${path}?${new URLSearchParams(query)}`)).json();

let shown; // the filter, the cursor of each page up to this one, and that of the next
let requests = 0;

// show reads the page at the last of some cursors. The first page has none, and comes with the sums.
async function show(filter, cursors) {
  const own = ++requests, after = cursors.at(-1);
  try {
    const [page, days] = await Promise.all([
      get("/office/payouts", after ? {...filter, after} : filter),
      after ? null : get("/office/days", filter),
    ]);
    if (own !== requests) return; // an older answer must not replace a newer one

    shown = {filter, cursors, next: page.next};
    $("payouts").replaceChildren(...page.rows.map(payout => payoutRow(payout, filter.zone)));
    if (days) $("days").replaceChildren(...days.map(d => row(d.Day, d.Count, money(d.Cents), money(d.PaidCents))));
    $("newer").disabled = !after;
    $("older").disabled = !page.next;
    $("results").hidden = page.rows.length === 0 && !after;
    say(page.rows.length > 0 ? `Page ${cursors.length + 1}` : "No payout matches.");
  } catch (error) {
    if (own !== requests) return;
    $("results").hidden = true;
    say(error.message);
  }
}

function payoutRow({ID, Account, Status, Cents, Asked}, timeZone) {
  const time = new Date(Asked).toLocaleString([], {timeZone, dateStyle: "short", timeStyle: "short"});
  return row(time, `${ID} to ${Account}`, Status, money(Cents));
}

$("filter").onsubmit = event => {
  event.preventDefault();
  show(Object.fromEntries(new FormData($("filter"))), []);
};
$("newer").onclick = () => show(shown.filter, shown.cursors.slice(0, -1));
$("older").onclick = () => show(shown.filter, [...shown.cursors, shown.next]);

const {zone, from} = $("filter").elements;
$("zones").append(...Intl.supportedValuesOf("timeZone").map(name => new Option(name)));
zone.value = Intl.DateTimeFormat().resolvedOptions().timeZone;
from.valueAsDate = new Date(Date.now() - 14 * 24 * 3600_000);
$("filter").requestSubmit();
