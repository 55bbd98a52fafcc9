import {join} from "./sheaf.js";

const $ = selector => document.querySelector(selector);
const name = decodeURIComponent(location.hash.slice(1)) || "Guest";

// render sets only textContent, so the markup in a name stays text.
function render([id, {Name, At}]) {
  const cursor = document.createElement("bdi");
  cursor.textContent = Name;
  cursor.style.left = `${100 * At.X}%`;
  cursor.style.top = `${100 * At.Y}%`;
  cursor.style.setProperty("--hue", parseInt(id.slice(0, 4), 36) % 360 || 0);
  return cursor;
}

function draw(all) {
  const others = [...all].filter(([id, peer]) => id !== me.id && peer.At);
  $("#cursors").replaceChildren(...others.map(render));
  $("#count").textContent = `${all.size} here`;
}

function showStatus(isLive) {
  if (!isLive) $("#count").textContent = "Connecting…";
}

const me = join("boards/main", {Name: name}, {peers: draw, live: showStatus});
me.ended.catch(error => $("#problem").textContent = error.message);

onpointermove = event => me.show({X: event.clientX / innerWidth, Y: event.clientY / innerHeight});
document.documentElement.onpointerleave = () => me.show(null);
