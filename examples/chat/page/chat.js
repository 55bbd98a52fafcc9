const $ = selector => document.querySelector(selector);
const room = new URLSearchParams(location.search).get("room") || "lobby";
const base = `rooms/${encodeURIComponent(room)}`;
const clock = new Intl.DateTimeFormat([], {dateStyle: "medium", timeStyle: "short"});

// request tries again while the server is away. It throws the reason of a refusal.
async function request(url, options) {
  for (;;) {
    const reply = await fetch(url, options)
      .then(async response => ({status: response.status, text: await response.text()}))
      .catch(() => null);
    if (reply && reply.status <= 500) {
      const body = JSON.parse(reply.text || "null");
      if (reply.status >= 400) throw new Error(body.detail);
      return body;
    }
    await new Promise(resolve => setTimeout(resolve, 1000));
  }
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

// showEarlier adds a page of messages above those that are shown, and returns them, the newest first.
async function showEarlier() {
  $("#earlier").disabled = true;
  try {
    const before = $("#messages").firstElementChild?.dataset.number ?? "";
    const page = await request(`${base}/messages?before=${before}`);
    $("#messages").prepend(...page.Messages.map(render).reverse());
    $("#earlier").hidden = !page.More;
    return page.Messages;
  } finally {
    $("#earlier").disabled = false;
  }
}

function showStatus(status) {
  $("#status").textContent = status;
  $("#status").className = status;
}

// follow adds each message after a cursor. None comes twice, so the page need not look for duplicates.
function follow(cursor) {
  const live = new EventSource(`${base}/live?after=${cursor}`);
  live.onopen = () => showStatus("live");
  live.onmessage = event => {
    cursor = event.lastEventId;
    $("#messages").append(render(JSON.parse(event.data)));
  };
  live.onerror = () => {
    showStatus("connecting");
    // The browser resumes by itself, but gives up after an error page, as from a proxy.
    if (live.readyState === EventSource.CLOSED) setTimeout(follow, 3000, cursor);
  };
  live.addEventListener("gap", () => {
    live.close();
    location.reload();
  });
}

// send gives all its attempts one key, so the message is posted once.
async function send() {
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  sessionStorage.name = $("#name").value;
  await request(`${base}/messages`, {
    method: "POST",
    headers: {"Content-Type": "application/json", "Idempotency-Key": key},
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

showEarlier().then(([newest]) => follow(newest?.Cursor ?? ""), report);
