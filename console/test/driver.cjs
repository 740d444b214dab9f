// Lets tests/server/browser.py use Playwright. Each line of the input is a list of steps in JSON,
// and each line of the output its result or error.
const readline = require("node:readline");
const { chromium } = require("playwright-core");

const FLAGS = ["--disable-gpu", "--disable-quic", "--disable-sync"];
const TIMEOUT_MS = 60_000;
// Failed requests are logged as errors too, and tests provoke those on purpose. Chromium may also
// fetch a page's icon after a test has left for about:blank, and then blocks its own request.
const EXPECTED_ERROR = /^Failed to load resource|icon\.svg' from origin 'null'/;

// One page serves all tests, because a new one starts a process. Each server's port is an origin
// with storage of its own.
async function openTab(browser) {
  const page = await browser.newPage({ reducedMotion: "reduce" });
  page.setDefaultTimeout(TIMEOUT_MS);
  const tab = { page, problems: [], requests: [] };
  page.on("pageerror", (error) => tab.problems.push(`uncaught: ${error.stack}`));
  page.on("dialog", (dialog) => {
    tab.problems.push(`a script opened a dialog: ${dialog.message()}`);
    return dialog.dismiss();
  });
  // Violations of the content security policy arrive here.
  page.on("console", (message) => {
    if (message.type() === "error" && !EXPECTED_ERROR.test(message.text())) {
      tab.problems.push(`logged: ${message.text()}`);
    }
  });
  page.on("request", (request) => {
    tab.requests.push({ url: request.url(), body: request.postData() });
  });
  return tab;
}

// A step is a property's name, or the arguments with which to call the previous one.
async function follow(tab, steps) {
  let [owner, value] = [undefined, tab];
  for (const step of steps) {
    [owner, value] = Array.isArray(step)
      ? [undefined, await value.apply(owner, step)]
      : [value, value[step]];
  }
  return value;
}

async function main() {
  const browser = await chromium.launch({ executablePath: process.argv[2], args: FLAGS });
  const tab = await openTab(browser);
  for await (const line of readline.createInterface({ input: process.stdin })) {
    try {
      const result = await follow(tab, JSON.parse(line));
      console.log(JSON.stringify({ result }));
    } catch (error) {
      console.log(JSON.stringify({ error: error.message }));
    }
  }
  await browser.close();
}

main();
