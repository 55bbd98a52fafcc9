import {$, money, request, row, say, user} from "./common.js";
import {follow} from "./sheaf.js";

const wallet = "/wallets/" + encodeURIComponent(user);

// With a header in its place, each stream would take one of the six connections that all tabs share.
const ticket = "ticket=" + encodeURIComponent(user);

const centsOf = field => Math.round(100 * field.valueAsNumber);
const newName = () => crypto.getRandomValues(new Uint32Array(2)).join("-");

// act keeps a button off while its request is on its way, since a second click would be a second payment.
async function act(button, work, success) {
  button.disabled = true;
  say("");
  await work().then(() => say(success), error => say(error.message));
  button.disabled = false;
}

function onSubmit(id, success, work) {
  $(id).onsubmit = event => {
    event.preventDefault();
    act($(id).querySelector("button"), () => work($(id).elements).then(() => $(id).reset()), success);
  };
}

onSubmit("deposit", "Deposited.", ({amount}) =>
  request("POST", "/stand-in/deposits", {ID: newName(), Wallet: user, Cents: centsOf(amount)}));
onSubmit("transfer", "Transferred.", ({amount, to, note}) =>
  request("POST", wallet + "/transfers", {To: to.value, Note: note.value, Cents: centsOf(amount)}));
onSubmit("payout", "The payout waits for an approval.", ({amount, account}) =>
  request("PUT", `${wallet}/payouts/${newName()}`, {Account: account.value, Cents: centsOf(amount)}));

function decision(label, payout, approve) {
  const button = document.createElement("button");
  const path = `/wallets/${payout.replace("/", "/payouts/")}/decision`;
  button.textContent = label;
  button.onclick = () => act(button, () => request("POST", path, {Approve: approve}), "Decided.");
  return button;
}

async function showDesk() {
  const {rows} = await (await request("GET", "/desk")).json();
  $("requests").replaceChildren(...rows.map(({Payout, Account, Cents}) =>
    row(Payout, Account, money(Cents), decision("Approve", Payout, true), decision("Reject", Payout, false))));
  $("desk").hidden = false;
}

function showLine({At, Text, Cents, Balance}) {
  $("lines").prepend(row(new Date(At).toLocaleString(), Text, money(Cents), money(Balance)));
  $("balance").textContent = money(Balance);
}

$("user").textContent = user;
$("office").search = location.search;

// One read follows the other, so that an older list cannot replace a newer one.
let reading = Promise.resolve();
const readDesk = () => reading = reading.then(showDesk).catch(error => say(error.message));
follow(`/desk/changes?${ticket}`, {message: readDesk}).catch(() => {}); // only approvers may

request("PUT", wallet, {}).then(() => follow(`${wallet}/live?last=50&${ticket}`, {
  message: showLine,
  gap: () => $("lines").replaceChildren(),
  live: is => $("live").textContent = is ? "Live" : "Connecting…",
})).catch(error => say(error.message));
