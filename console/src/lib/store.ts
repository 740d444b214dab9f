import { useLayoutEffect, useState } from "preact/hooks";

/** A value outside the component tree. Components that call use() are redrawn when it changes. */
export class Store<T> {
  private readonly listeners = new Set<() => void>();

  constructor(public value: T) {}

  set(value: T) {
    if (value === this.value) return;
    this.value = value;
    for (const listener of [...this.listeners]) listener();
  }

  /** Returns the function that ends the subscription. */
  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  use(): T {
    const [, setSeen] = useState({});
    useLayoutEffect(() => this.subscribe(() => setSeen({})), [this]);
    return this.value;
  }
}
