
// Added by demo watch: a button in the row of each member.
document.querySelector("#members").previousElementSibling.rows[0].append(document.createElement("th"));
new MutationObserver(() => {
  for (const row of document.querySelectorAll("#members tr:not(:has(button))")) {
    const button = Object.assign(document.createElement("button"), { textContent: "Kill", ariaLabel: `Kill ${row.dataset.key}` });
    button.onclick = () => fetch(`kill/${row.dataset.key}`, { method: "POST" });
    row.insertCell().append(button);
  }
}).observe(document.querySelector("#members"), { childList: true });
