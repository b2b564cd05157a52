// Windows over the page: for forms, and to ask before something is destroyed.

import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useId, useRef, useState } from 'preact/hooks'
import { Form, TextField } from './form.tsx'
import { visible } from './name.tsx'

const fields = 'input:not([type=hidden]), select, textarea'

/** One begins with the first field, and not with the button that closes the dialog. */
export function focusFirstField(): void {
  const inner = [...document.querySelectorAll('dialog[open]')].at(-1)
  inner?.querySelector<HTMLElement>(fields)?.focus()
}

interface DialogProps {
  readonly title: string
  onClose(): void
  readonly children: ComponentChildren
}

export function Dialog({ children, onClose, title }: DialogProps): VNode {
  const element = useRef<HTMLDialogElement>(null)
  const id = useId()
  useEffect(() => {
    element.current?.showModal()
    focusFirstField()
  }, [])
  return (
    // By `closedby`, a click outside closes it, but not a selection of text that ends there.
    <dialog ref={element} aria-labelledby={id} closedby="any" onClose={onClose}>
      <div class="dialog">
        <header>
          <h2 id={id}>{visible(title)}</h2>
          <button type="button" class="button bare" aria-label="Close" onClick={onClose}>
            ✕
          </button>
        </header>
        {children}
      </div>
    </dialog>
  )
}

interface DialogButtonProps {
  /** What the button says; its dialog says it too, unless it has a `title`. */
  readonly label: string
  readonly title?: string
  readonly tone?: 'accent' | 'bad' | 'plain'
  /** What is in the dialog. `close` ends it. */
  children(close: () => void): ComponentChildren
}

/** A button that opens a dialog. */
export function DialogButton({ children, label, title, tone = 'plain' }: DialogButtonProps): VNode {
  const [isOpen, setOpen] = useState(false)
  const close = (): void => setOpen(false)
  return (
    <>
      <button type="button" class={`button ${tone}`} onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen && (
        <Dialog title={title ?? label} onClose={close}>
          {children(close)}
        </Dialog>
      )}
    </>
  )
}

interface ConfirmProps {
  /** A verb: what the button does. */
  readonly verb: string
  /** `Delete orders?` */
  readonly question: string
  /** What is lost, in a sentence. */
  readonly children: ComponentChildren
  /** For what hurts much: this has to be typed first. */
  readonly typed?: string | undefined
  /** Does it. What it throws is shown in the dialog. */
  act(): Promise<unknown>
}

/** A button for what destroys: asks before it does so. */
export function ConfirmButton(props: ConfirmProps): VNode {
  return (
    <DialogButton label={props.verb} title={props.question} tone="bad">
      {(close) => <ConfirmForm {...props} act={() => props.act().then(close)} />}
    </DialogButton>
  )
}

/** What was typed is forgotten when the dialog closes. */
export function ConfirmForm({ act, children, typed, verb }: Omit<ConfirmProps, 'question'>): VNode {
  const [text, setText] = useState('')
  return (
    <Form verb={verb} tone="bad" isDisabled={typed !== undefined && text !== typed} act={act}>
      <div class="lost">{children}</div>
      {typed !== undefined && (
        <TextField label={`Type ${typed} to go on`} name="typed" onText={setText} />
      )}
    </Form>
  )
}
