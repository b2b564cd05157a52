// Forms: a form has fields with names and says by itself when it is busy, or what went wrong.

import type { ComponentChildren, VNode } from 'preact'
import { useId, useState } from 'preact/hooks'
import { visible } from './name.tsx'
import { ErrorNotice } from './notice.tsx'

interface FormProps {
  /** What the button says: a verb. */
  readonly verb: string
  readonly tone?: 'accent' | 'bad'
  readonly isDisabled?: boolean
  /** Does it. What it throws is shown. */
  act(fields: FormData): Promise<unknown>
  readonly children?: ComponentChildren
}

export function Form({ act, children, isDisabled, tone = 'accent', verb }: FormProps): VNode {
  const { error, isBusy, run } = useAct()
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const fields = new FormData(event.currentTarget as HTMLFormElement)
    void run(() => act(fields))
  }
  return (
    <form class="form" onSubmit={submit}>
      {children}
      <ErrorNotice error={error} />
      <button type="submit" class={`button ${tone}`} disabled={isBusy || isDisabled}>
        {verb}
      </button>
    </form>
  )
}

interface Act {
  readonly isBusy: boolean
  readonly error: Error | undefined
  run(act: () => Promise<unknown>): Promise<void>
}

/** Something that one can do: whether it is under way, and why it has failed. */
export function useAct(): Act {
  const [isBusy, setBusy] = useState(false)
  const [error, setError] = useState<Error>()
  const run = async (act: () => Promise<unknown>): Promise<void> => {
    setBusy(true)
    setError(undefined)
    try {
      await act()
    } catch (thrown) {
      setError(thrown as Error)
    }
    setBusy(false)
  }
  return { isBusy, error, run }
}

interface FieldProps {
  readonly label: string
  readonly name: string
  readonly value?: string | undefined
  /** A sentence below the field. */
  readonly hint?: string
}

interface TextProps extends FieldProps {
  readonly type?: 'text' | 'number' | 'password'
  readonly isRequired?: boolean
  readonly min?: number
  readonly max?: number
  readonly autocomplete?: string
  readonly isFocused?: boolean
  /** The id of a `datalist` with what is offered. */
  readonly list?: string
  onText?(text: string): void
}

export function TextField(props: TextProps): VNode {
  const {
    autocomplete = 'off',
    isFocused,
    isRequired,
    list,
    max,
    min,
    name,
    onText,
    type = 'text',
  } = props
  const kind = type === 'number' ? { type, min, max } : type === 'text' ? { type, list } : { type }
  return (
    <Field {...props}>
      {(id) => (
        <input
          id={id}
          name={name}
          {...kind}
          defaultValue={props.value}
          required={isRequired}
          autocomplete={autocomplete}
          autocapitalize="off"
          spellcheck={false}
          ref={isFocused ? focus : null}
          aria-describedby={`${id}-hint`}
          onInput={(event) => onText?.(event.currentTarget.value)}
        />
      )}
    </Field>
  )
}

function focus(element: HTMLElement | null): void {
  element?.focus()
}

export function TextArea(props: FieldProps & { readonly rows?: number }): VNode {
  return (
    <Field {...props}>
      {(id) => (
        <textarea
          id={id}
          name={props.name}
          rows={props.rows ?? 4}
          defaultValue={props.value}
          spellcheck={false}
          aria-describedby={`${id}-hint`}
        />
      )}
    </Field>
  )
}

interface SelectProps extends FieldProps {
  /** Values, and what stands for them. */
  readonly options: readonly (readonly [value: string, text: string])[]
  onChoice?(value: string): void
}

export function SelectField(props: SelectProps): VNode {
  const { name, onChoice, options, value } = props
  return (
    <Field {...props}>
      {(id) => (
        <select
          id={id}
          name={name}
          aria-describedby={`${id}-hint`}
          onChange={(event) => onChoice?.(event.currentTarget.value)}
        >
          {options.map(([each, text]) => (
            <option key={each} value={each} selected={each === value}>
              {visible(text)}
            </option>
          ))}
        </select>
      )}
    </Field>
  )
}

interface FileProps extends FieldProps {
  /** Endings and media types that are offered: `.json,.yaml`. */
  readonly accept: string
}

export function FileField(props: FileProps): VNode {
  return (
    <Field {...props}>
      {(id) => (
        <input
          id={id}
          name={props.name}
          type="file"
          accept={props.accept}
          aria-describedby={`${id}-hint`}
          required
        />
      )}
    </Field>
  )
}

interface CheckProps {
  readonly label: string
  readonly name: string
  readonly isChecked?: boolean
}

/** Its value is `on`, or it is not there. */
export function CheckField({ isChecked, label, name }: CheckProps): VNode {
  return (
    <label class="check">
      <input type="checkbox" name={name} defaultChecked={isChecked} />
      {label}
    </label>
  )
}

interface LabelledProps extends FieldProps {
  children(id: string): VNode
}

function Field({ children, hint, label }: LabelledProps): VNode {
  const id = useId()
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {children(id)}
      <p class="hint" id={`${id}-hint`}>
        {hint}
      </p>
    </div>
  )
}

/** The text in a field of a form. */
export function textIn(fields: FormData, name: string): string {
  return String(fields.get(name) ?? '')
}
