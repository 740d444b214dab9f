import { Store } from "../lib/store";

const SHOWN_MS = 4000;
const message = new Store("");
let timer = 0;

/** Confirms an action, also to a screen reader. */
export function announce(text: string) {
  message.set(text);
  clearTimeout(timer);
  timer = setTimeout(() => message.set(""), SHOWN_MS);
}

export function Toast() {
  const text = message.use();
  return (
    <div class="toast" role="status">
      {text && <span>{text}</span>}
    </div>
  );
}
