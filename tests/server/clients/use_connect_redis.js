import assert from "node:assert/strict";
import { once } from "node:events";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import { createClient } from "redis";
import { address, crash, runSteps } from "./support.js";

const client = await createClient({ socket: address }).on("error", crash).connect();
const store = new RedisStore({ client });
const settings = { secret: "test", resave: false, saveUninitialized: false };
const site = express()
  .use(session({ ...settings, store, cookie: { maxAge: 1_000_000 } }))
  .get("/visit", (request, response) => {
    request.session.visits = (request.session.visits ?? 0) + 1;
    response.json(request.session.visits);
  })
  .get("/peek", (request, response) => response.json(request.session.visits ?? 0))
  .get("/leave", (request, response) => request.session.destroy(() => response.json(0)))
  .listen(0, address.host);
await once(site, "listening");

// Returns a function that requests a path, and keeps the cookie.
function browser() {
  let cookie = "";
  return async (path) => {
    const url = `http://${address.host}:${site.address().port}${path}`;
    const response = await fetch(url, { headers: { cookie } });
    cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
    return response.json();
  };
}

async function oneSession() {
  const get = browser();
  assert.deepEqual([await get("/visit"), await get("/visit")], [1, 2]);
  const [key] = await client.keys("sess:*");
  await client.expire(key, 200);
  assert.equal(await get("/peek"), 2);
  assert.ok((await client.ttl(key)) > 200, "a request renews the session");
  await get("/leave");
  assert.deepEqual([await get("/peek"), await client.dbSize()], [0, 0]);
}

async function manySessions() {
  for (let n = 0; n < 150; n++) assert.equal(await browser()("/visit"), 1);
  assert.deepEqual([await store.length(), (await store.all()).length], [150, 150]);
  await store.clear();
  assert.equal(await client.dbSize(), 0);
}

async function close() {
  site.close();
  site.closeAllConnections();
  await client.close();
}

await runSteps(oneSession, manySessions, close);
