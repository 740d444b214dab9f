const PATHS = {
  overview: "M3 12h4l3-7 4 14 3-7h4",
  keys: "M11 13l9-9m-3 3l3 3m-6 0l2 2M12 16a4 4 0 1 1-8 0 4 4 0 0 1 8 0",
  search: "M20 20l-4.5-4.5M17 11a6 6 0 1 1-12 0 6 6 0 0 1 12 0",
  indexes: "M4 6h16M8 12h12M12 18h8M4 6v12h4M4 12h1",
  topology: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4",
  engine: "M8 4h8v4H8zM5.5 10h13v4h-13zM3 16h18v4H3z",
  terminal: "M5 7l5 5-5 5m8 0h6",
  check: "M5 12.5l4.5 4.5L19 7.5",
  sun: "M16 12a4 4 0 1 1-8 0 4 4 0 0 1 8 0M12 2v2m0 16v2M2 12h2m16 0h2M5 5l1.5 1.5m11 11L19 19M5 19l1.5-1.5m11-11L19 5",
  moon: "M20 14.5A8 8 0 0 1 9.5 4 8.3 8.3 0 1 0 20 14.5",
  exit: "M10 4H5v16h5m5-12l4 4-4 4m4-4H9",
  plus: "M12 5v14M5 12h14",
  edit: "M4 20l1-4L16 5l3 3L8 19zM14 7l3 3",
  trash: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13",
  reload: "M20 4v5h-5m4.5 0A8 8 0 1 0 20 13",
  clock: "M12 7v5l3 2m6-2a9 9 0 1 1-18 0 9 9 0 0 1 18 0",
  left: "M14 6l-6 6 6 6",
  right: "M10 6l6 6-6 6",
  down: "M12 5v14m-5-5l5 5 5-5",
  lock: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
  warning: "M12 4l9 16H3zM12 10v4m0 3v.01",
};

export type IconName = keyof typeof PATHS;

export const Icon = ({ name }: { name: IconName }) => (
  <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
    <path d={PATHS[name]} />
  </svg>
);
