import {follow, once} from "./sheaf.js";

const $ = selector => document.querySelector(selector);
const room = new URLSearchParams(location.search).get("room") || "lobby";
const base = `rooms/${encodeURIComponent(room)}`;
const clock = new Intl.DateTimeFormat([], {dateStyle: "medium", timeStyle: "short"});

// request throws the reason of a refusal.
async function request(url, options) {
  const response = await once(url, options);
  const body = JSON.parse(await response.text() || "null");
  if (!response.ok) throw new Error(body.detail);
  return body;
}

function report(error) {
  $("#problem").textContent = error.message;
}

// render sets only textContent, so the markup in a message stays text.
function render(message) {
  const row = $("template").content.firstElementChild.cloneNode(true);
  const letters = [...message.From.trim()];
  row.dataset.number = message.Number;
  row.style.setProperty("--hue", letters.reduce((hue, c) => (hue * 31 + c.codePointAt(0)) % 360, 0));
  row.querySelector(".avatar").textContent = letters[0];
  row.querySelector(".from").textContent = message.From;
  row.querySelector("time").textContent = clock.format(new Date(message.At));
  row.querySelector(".text").textContent = message.Text;
  return row;
}

// showEarlier adds a page of messages above those that are shown.
async function showEarlier() {
  $("#earlier").disabled = true;
  try {
    const page = await request(`${base}/messages?backward=true&after=${$("#messages").firstElementChild.dataset.number}`);
    $("#messages").prepend(...page.rows.map(render).reverse());
    $("#earlier").hidden = !page.next;
  } finally {
    $("#earlier").disabled = false;
  }
}

async function send() {
  sessionStorage.name = $("#name").value;
  await request(`${base}/messages`, {
    method: "POST",
    headers: {"Content-Type": "application/json"},
    body: JSON.stringify({From: $("#name").value, Text: $("#text").value}),
  });
  $("#text").value = "";
  $("#problem").textContent = "";
  $("main").scrollTop = 0; // its end, since the column is reversed
}

function setSending(sending) {
  $("#send").disabled = sending;
  $("#text").readOnly = sending;
}

$("form").onsubmit = async event => {
  event.preventDefault();
  setSending(true);
  await send().catch(report);
  setSending(false);
};
$("#text").onkeydown = event => {
  if (event.key === "Enter" && !event.shiftKey && !event.isComposing) {
    event.preventDefault();
    $("#send").click();
  }
};
$("#earlier").onclick = () => showEarlier().catch(report);
$("#room").textContent = room;
$("#name").value = sessionStorage.name ?? "Guest";

follow(`${base}/live?last=50`, {
  message(message) {
    if (!$("#messages").firstChild) $("#earlier").hidden = message.Number === 1;
    $("#messages").append(render(message));
  },
  gap: () => $("#messages").replaceChildren(),
  live: is => $("#status").className = $("#status").textContent = is ? "live" : "connecting",
}).catch(report);
