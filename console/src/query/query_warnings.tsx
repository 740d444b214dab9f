import { useLoad } from "../lib/load";
import { Notice } from "../ui/states";
import { Visible } from "../ui/stored";
import { type Arguments, check } from "./query";

/** What the server says of arguments that probably do not mean what they seem to. */
export function QueryWarnings(given: Arguments) {
  const { data } = useLoad(() => check(given), [JSON.stringify(given)], { keepsData: true });
  return (
    <>
      {data?.warnings?.map((warning) => (
        <Notice tone="warn">
          <Visible value={warning} />
        </Notice>
      ))}
    </>
  );
}
