import type { ComponentChildren, InputHTMLAttributes, PartialInputHTMLAttributes } from "preact";
import { useId } from "preact/hooks";
import { Icon, type IconName } from "./icon";

interface ButtonProps {
  icon?: IconName;
  /** The accessible name, if the content does not say it all. */
  label?: string;
  kind?: "primary" | "danger" | "quiet";
  isDisabled?: boolean;
  /** Without it, the button submits its form. */
  onClick?: () => void;
  children?: ComponentChildren;
}

// A disabled button stays focusable, so that the keyboard does not lose its place.
export const Button = ({ icon, label, kind, isDisabled, onClick, children }: ButtonProps) => (
  <button
    type={onClick ? "button" : "submit"}
    class={`button ${kind ?? ""} ${children ? "" : "square"}`}
    aria-label={label}
    title={label}
    aria-disabled={isDisabled}
    onClick={(event) => (isDisabled ? event.preventDefault() : onClick?.())}
  >
    {icon && <Icon name={icon} />}
    {children}
  </button>
);

export const Form = (props: {
  class?: string;
  onSubmit: () => void;
  children: ComponentChildren;
}) => (
  <form
    class={props.class}
    onSubmit={(event) => {
      event.preventDefault();
      props.onSubmit();
    }}
  >
    {props.children}
  </form>
);

type FieldProps = Omit<
  PartialInputHTMLAttributes<HTMLInputElement>,
  "onChange" | "class" | "role"
> & {
  type?: "text" | "number" | "password" | "search";
  label: string;
  hint?: string;
  hidesLabel?: boolean;
  class?: string;
  value: string;
  onChange: (value: string) => void;
};

export function Field({ label, hint, hidesLabel, onChange, class: extra, ...input }: FieldProps) {
  const id = useId();
  return (
    <div class={`field ${extra ?? ""}`}>
      <label for={id} class={hidesLabel ? "unseen" : ""}>
        {label}
      </label>
      <input
        id={id}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        aria-describedby={hint && `${id}-hint`}
        onInput={(event) => onChange(event.currentTarget.value)}
        {...(input as InputHTMLAttributes)}
      />
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface ChoiceProps<T> {
  label: string;
  hidesLabel?: boolean;
  options: readonly T[];
  nameOf?: (option: T) => string;
  value: T;
  onChange: (value: T) => void;
}

export function Select<T>({ label, options, nameOf = String, value, ...props }: ChoiceProps<T>) {
  const id = useId();
  return (
    <div class="field fixed">
      <label for={id} class={props.hidesLabel ? "unseen" : ""}>
        {label}
      </label>
      <select
        id={id}
        value={nameOf(value)}
        onChange={(event) => props.onChange(options[event.currentTarget.selectedIndex])}
      >
        {options.map((option) => (
          <option value={nameOf(option)}>{nameOf(option)}</option>
        ))}
      </select>
    </div>
  );
}

/** Radio buttons drawn as one bar. */
export function Segments<T>({ label, options, nameOf = String, value, onChange }: ChoiceProps<T>) {
  const name = useId();
  return (
    <div class="segments" role="radiogroup" aria-label={label}>
      {options.map((option) => (
        <label key={nameOf(option)}>
          <input
            type="radio"
            name={name}
            checked={option === value}
            onChange={() => onChange(option)}
          />
          <span>{nameOf(option)}</span>
        </label>
      ))}
    </div>
  );
}

export const Checkbox = (props: {
  label: string;
  value: boolean;
  onChange: (on: boolean) => void;
}) => (
  <label class="checkbox">
    <input
      type="checkbox"
      checked={props.value}
      onChange={(event) => props.onChange(event.currentTarget.checked)}
    />
    {props.label}
  </label>
);
