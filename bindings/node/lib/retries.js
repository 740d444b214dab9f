// Runs transactions again. The library decides whether they do, and how long they pause.
//
// Conflicting transactions retry one at a time, and new ones wait for the current turn to end.
// The wait for a turn replaces the pause. With random pauses alone, 2,000 transactions on one key
// take about nine times as long.
"use strict";

const { setTimeout: sleep } = require("node:timers/promises");
const native = require("./native");

// A turn has a time limit, because a transaction's body may wait for another transaction.
const MAXIMUM_TURN_MS = 100;

class Retries {
  #current;
  #last;

  /** @type {(attempts: number, attempt: (attempts: number) => Promise<any>) => Promise<any>} */
  async run(attempts, attempt) {
    if (this.#current) await this.#current.ended;
    let turn;
    try {
      for (;;) {
        let outcome;
        let hasFailed = false;
        try {
          outcome = await attempt(attempts);
        } catch (error) {
          [outcome, hasFailed] = [error, true];
        }
        const isConflict = hasFailed && outcome?.code === "ASHLAR_CONFLICT";
        const microseconds = native.judgeAttempt(attempts, isConflict);
        if (microseconds === undefined) {
          if (hasFailed) throw outcome;
          return outcome;
        }
        if (turn === undefined || turn !== this.#current) turn = await this.#takeTurn();
        else await sleep(microseconds / 1000);
      }
    } finally {
      turn?.end();
    }
  }

  async #takeTurn() {
    const { promise: ended, resolve } = Promise.withResolvers();
    const previous = this.#last;
    this.#last = ended;
    await previous;
    const end = () => {
      clearTimeout(timer);
      if (this.#current === turn) this.#current = undefined;
      resolve(undefined);
    };
    const turn = { ended, end };
    const timer = setTimeout(end, MAXIMUM_TURN_MS);
    this.#current = turn;
    return turn;
  }
}

module.exports = { Retries };
