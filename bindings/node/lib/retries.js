// Runs transactions again after a conflict. The library chooses the pauses, and makes other writers
// wait for an attempt that follows several conflicts.
//
// Conflicting transactions retry one at a time, and new ones wait for the current turn to end.
// Otherwise n transactions on one key would take n * n / 2 attempts, and a caller that commits in a
// loop would win every time.
"use strict";

const { setTimeout: sleep } = require("node:timers/promises");
const native = require("./native");

// A turn has a time limit, because a transaction's body may wait for another transaction.
const MAXIMUM_TURN_MS = 100;

class Retries {
  #current;
  #last;

  async run(attempt, retries) {
    if (this.#current) await this.#current.ended;
    let turn;
    try {
      for (let conflicts = 0; ; conflicts++) {
        try {
          return await attempt(conflicts, conflicts === retries);
        } catch (error) {
          if (error?.code !== "ASHLAR_CONFLICT" || conflicts === retries) throw error;
        }
        if (turn === undefined || turn !== this.#current) turn = await this.#takeTurn();
        else await sleep(native.pauseAfter(conflicts + 1) / 1000);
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
