// The view and its parameters are in the URL's fragment, as in #/keys?prefix=user:
import { Store } from "./store";

export interface Route {
  view: string;
  parameters: Record<string, string | undefined>;
}

function current(): Route {
  const [, view = "", query = ""] = /^#\/(\w*)\??(.*)$/s.exec(location.hash) ?? [];
  return { view, parameters: Object.fromEntries(new URLSearchParams(query)) };
}

export const route = new Store(current());
addEventListener("hashchange", () => route.set(current()));

export function link(view: string, parameters: Route["parameters"] = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters)) {
    if (value !== undefined) query.set(name, value);
  }
  return `#/${view}?${query}`.replace(/\?$/, "");
}

export function navigate(target: string) {
  history.pushState(null, "", target);
  route.set(current());
}
