// Forms in dialogs. Each shows the command that does the same.
import type { ComponentChildren as Children } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { attempts, call, writeJson } from "../lib/api";
import { useSession } from "../lib/shapes";
import { Code, Notice, announce } from "./layout";

export type Close = { close: () => void };

export function Modal({ label, close, wide, children }: Close & { label: string; wide?: boolean; children: Children }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const opener = document.activeElement as HTMLElement;
    dialog.current!.showModal();
    attempts.forget();
    announce();
    return () => (attempts.forget(), opener.focus());
  }, []);
  return (
    <dialog ref={dialog} aria-label={label} class={wide ? "wide" : ""} onClose={close}>
      {children}
    </dialog>
  );
}

interface ActionProps {
  label: string;
  kind?: "primary" | "plain" | "";
  /** It is also offered in read-only mode. */
  harmless?: boolean;
  form: (close: () => void) => Children;
}

/** A button that opens a form. */
export function Action({ label, kind, harmless, form }: ActionProps) {
  const [open, setOpen] = useState(false);
  if (useSession().read_only && !harmless) return null;
  return (
    <>
      <button type="button" class={kind} onClick={() => setOpen(true)}>
        {label}
      </button>
      {open && form(() => setOpen(false))}
    </>
  );
}

/** Runs one request at a time, and keeps its error. */
export function useAttempt() {
  const [state, setState] = useState({ busy: false, error: "" });
  const attempt = async (work: () => unknown) => {
    setState({ busy: true, error: "" });
    try {
      await work();
      setState({ busy: false, error: "" });
    } catch (error) {
      setState({ busy: false, error: (error as Error).message });
    }
  };
  return { ...state, attempt, notice: state.error && <Notice tone="bad">{state.error}</Notice> };
}

interface FormProps extends Close {
  title: string;
  verb: string;
  command: string;
  /** The dialog closes, unless the result is "stay". */
  submit: () => Promise<unknown>;
  /** The user must type this name. */
  confirm?: string;
  disabled?: boolean;
  /** Its work is done, and it only shows the result. */
  done?: boolean;
  wide?: boolean;
  /** Further buttons. They do not close the dialog. */
  others?: Record<string, () => Promise<unknown>>;
  children?: Children;
}

export function Form({ title, verb, command, submit, close, confirm, disabled, done, wide, others = {}, children }: FormProps) {
  const { busy, attempt, notice } = useAttempt();
  const [typed, setTyped] = useState("");
  const ready = !busy && !disabled && !done && (confirm === undefined || typed === confirm);
  const send = (event: Event) => {
    event.preventDefault();
    if (ready) attempt(async () => (await submit()) === "stay" || close());
  };
  return (
    <Modal label={title} close={close} wide={wide}>
      <form onSubmit={send}>
        <h2>{title}</h2>
        <div class="fields">
          {children}
          {confirm !== undefined && <Field label="Type the name to confirm" hint={confirm} value={typed} set={setTyped} />}
        </div>
        {notice}
        <h3>The same in a terminal</h3>
        <Code text={command} folds />
        <div class="buttons">
          <button type="button" onClick={close}>
            {done ? "Close" : "Cancel"}
          </button>
          {Object.entries(others).map(([label, work]) => (
            <button type="button" disabled={busy} onClick={() => attempt(work)}>
              {label}
            </button>
          ))}
          <button class={confirm === undefined ? "primary" : "danger"} disabled={!ready}>
            {verb}
          </button>
        </div>
      </form>
    </Modal>
  );
}

interface FieldProps {
  label: string;
  value: string;
  set: (value: string) => void;
  hint?: Children;
  problem?: string;
  placeholder?: string;
  type?: "text" | "password";
  required?: boolean;
  /** Values, or values with their labels. */
  options?: string[] | Record<string, string>;
  lines?: number;
}

export function Field({ label, value, set, hint, problem, type = "text", options, lines, ...rest }: FieldProps) {
  const id = useId();
  const shared = {
    id,
    value,
    "aria-describedby": hint || problem ? id + "-hint" : undefined,
    "aria-invalid": !!problem,
    onInput: (event: Event) => set((event.target as HTMLInputElement).value),
  };
  const choices = Array.isArray(options) ? options.map((name) => [name, name]) : Object.entries(options ?? {});
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {options ? (
        <select {...shared}>
          {choices.map(([key, text]) => (
            <option value={key}>{text}</option>
          ))}
        </select>
      ) : lines ? (
        <textarea {...shared} {...rest} rows={lines} spellcheck={false} />
      ) : (
        <input
          {...shared}
          {...rest}
          type={type as "text"}
          spellcheck={false}
          autocomplete={type === "password" ? "new-password" : "off"}
        />
      )}
      {(hint || problem) && (
        <small id={id + "-hint"} class={problem ? "bad" : ""}>
          {problem || hint}
        </small>
      )}
    </div>
  );
}

export const Check = ({ checked, set, children }: { checked: boolean; set: (checked: boolean) => void; children: Children }) => (
  <label class="check">
    <input type="checkbox" checked={checked} onChange={() => set(!checked)} /> {children}
  </label>
);

/** Asks what a form would do, whenever `body` changes, and after a refusal. Null asks nothing. */
export function usePreview<T>(path: string, body: unknown): { data?: T; error?: string } {
  const asked = body === null ? "" : path + writeJson(body);
  const [state, setState] = useState<{ asked?: string; data?: T; error?: string }>({});
  useEffect(() => {
    if (!asked) return;
    const running = new AbortController();
    const ask = () =>
      call<T>("POST", path, { body, signal: running.signal }).then(
        (data) => setState({ asked, data }),
        (error) => running.signal.aborted || setState({ asked, error: error.message }),
      );
    ask();
    addEventListener("refused", ask);
    return () => (running.abort(), removeEventListener("refused", ask));
  }, [asked]);
  return state.asked === asked ? state : {};
}

/** The value as it was when the form opened, although the page behind it keeps asking. A refusal renews it. */
export function useSeen<T>(value: T) {
  const seen = useRef(value);
  const [renews, setRenews] = useState<{ old: T }>();
  useEffect(() => {
    const refused = () => setRenews({ old: seen.current });
    addEventListener("refused", refused);
    return () => removeEventListener("refused", refused);
  }, []);
  if (renews?.old === seen.current) seen.current = value;
  return seen.current;
}

/** The values of a form, and the props that tie a Field to one of them. */
export function useFields<Values extends Record<string, string>>(initial: Values) {
  const [values, setValues] = useState(initial);
  const bind = (key: keyof Values) => ({
    value: values[key],
    set: (value: string) => setValues((old) => ({ ...old, [key]: value })),
  });
  return [values, bind] as const;
}

/** Lines of KEY=VALUE. */
export const pairsOf = (text: string) =>
  text
    .split("\n")
    .filter((line) => line.trim())
    .map((line) => [line.split("=", 1)[0].trim(), line.replace(/^[^=]*=?/, "")]);
