// Makes the calls on a database join the transaction whose body makes them.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");
const { AbstractChainedBatch, AbstractLevel } = require("abstract-level");
const { paced } = require("./pacing");

// The database that a transaction or snapshot belongs to, or the database itself.
const kDatabase = Symbol("database");
// A transaction's Scope.
const kScope = Symbol("scope");

/**
 * The scopes whose bodies have led to the running code, innermost first. Some may have ended.
 * @type {AsyncLocalStorage<any[]>}
 */
const bodies = new AsyncLocalStorage();

/**
 * The scope that a call belongs to, if any. A call on a transaction from the body of a nested one
 * belongs to the nested one.
 * @param {any} level is a database or a transaction.
 */
function scopeOf(level) {
  const own = level[kScope];
  return bodies.getStore()?.find((scope) =>
    scope.isJoinable && (own ? scope.isWithin(own) : scope.database === level)) ?? own;
}

/**
 * Calls `action` when it is the turn of the caller's scope. A callback that has outlived its body
 * waits for the commit, with which it could otherwise conflict. Returns what paced() does.
 * @type {(level: any, action: () => any) => any}
 */
function submit(level, action) {
  const scope = scopeOf(level);
  if (scope) return scope.submit(() => paced(action));
  const ending = bodies.getStore()?.find((each) => each.database === level && each.ending)?.ending;
  return ending ? ending.then(() => paced(action)) : paced(action);
}

/** @type {<T>(scope: object, body: () => T) => T} */
const runInside = (scope, body) =>
  bodies.run([scope, ...bodies.getStore()?.filter((outer) => outer.isJoinable) ?? []], body);

/**
 * A view of the database, or of its sublevel or chained batch, whose calls join no transaction.
 * @type {(target: any, database: object) => any}
 */
const outsideView = (target, database) => new Proxy(target, {
  get(_, name) {
    const member = target[name];
    if (typeof member !== "function" || name === "constructor") return member;
    return (...args) => {
      const others = bodies.getStore()?.filter((scope) => scope.database !== database) ?? [];
      const result = bodies.run(others, () => member.apply(target, args));
      const makesCalls = result instanceof AbstractLevel || result instanceof AbstractChainedBatch;
      return makesCalls && name !== "outside" ? outsideView(result, database) : result;
    };
  },
});

module.exports = { kDatabase, kScope, outsideView, runInside, scopeOf, submit };
