// Light or dark: the system's preference, until the user chooses the other one.
import { Store } from "./store";

const STORAGE_KEY = "ashlar-theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const system = () => (prefersDark.matches ? "dark" : "light");

export const theme = new Store("");

export function applyTheme() {
  const chosen = localStorage.getItem(STORAGE_KEY) ?? system();
  document.documentElement.dataset.theme = chosen;
  theme.set(chosen);
}

export function toggleTheme() {
  const other = theme.value === "dark" ? "light" : "dark";
  if (other === system()) localStorage.removeItem(STORAGE_KEY);
  else localStorage.setItem(STORAGE_KEY, other);
  applyTheme();
}

prefersDark.addEventListener("change", applyTheme);
