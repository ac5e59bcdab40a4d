// Modal forms and confirmations. Only one dialog is open at a time. It is rendered outside the
// page's component tree, so that it survives a refresh of the row that opened it. The browser's
// `dialog` element handles focus and Escape.

import type { ComponentChildren, VNode } from 'preact'
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { asError } from '../lib/api.ts'
import { Store, useStore } from '../lib/store.ts'
import { Button } from './button.tsx'
import { ErrorNotice } from './states.tsx'
import { showToast } from './toast.tsx'

const open = new Store<VNode | undefined>(undefined)

export function openDialog(dialog: VNode): void {
  open.set(dialog)
}

function closeDialog(): void {
  open.set(undefined)
}

addEventListener('hashchange', closeDialog)

export function DialogHost() {
  useLayoutEffect(() => closeDialog, [])
  return <>{useStore(open)}</>
}

/** `onSubmit` returns this to keep the dialog open, for example between two steps. */
export const stayOpen = Symbol('stay open')

interface DialogProps {
  title: ComponentChildren
  /** The label of the submit button. */
  action: string
  /** The label of the button that closes the dialog without submitting. Default: Cancel. */
  dismiss?: string
  isDestructive?: boolean
  isWide?: boolean
  canSubmit?: boolean
  /**
   * Called when the form is submitted. Resolves with the text to show in a toast, if any. If the
   * promise rejects, the dialog shows the error.
   */
  onSubmit: (form: FormData) => Promise<string | typeof stayOpen> | undefined
  children: ComponentChildren
}

export function Dialog(props: DialogProps) {
  const { title, action, isDestructive, isWide, canSubmit = true, children } = props
  const element = useRef<HTMLDialogElement>(null)
  const titleId = useId()
  const { error, isBusy, submit } = useSubmit(props.onSubmit)
  useLayoutEffect(() => {
    const dialog = element.current
    dialog?.showModal()
    // Closing the dialog before it is removed returns the focus to the button that opened it.
    return () => dialog?.close()
  }, [])
  // The error is below the fields, which may not fit on the screen.
  useLayoutEffect(() => {
    if (error) element.current?.scrollTo({ top: element.current.scrollHeight })
  }, [error])
  return (
    <dialog
      ref={element}
      class={isWide ? 'dialog wide' : 'dialog'}
      aria-labelledby={titleId}
      onCancel={closeDialog}
    >
      <form
        // Ignore key repeat, so that holding Enter does not also confirm the next step.
        onKeyDown={event => {
          if (event.repeat && event.key === 'Enter') event.preventDefault()
        }}
        onSubmit={event => {
          event.preventDefault()
          if (!isBusy && canSubmit) void submit(new FormData(event.currentTarget))
        }}
      >
        <h2 id={titleId}>{title}</h2>
        <div class="dialog-body stack">
          {children}
          {error && <ErrorNotice error={error} />}
        </div>
        <div class="dialog-foot row">
          <Button onClick={closeDialog}>{isBusy ? 'Close' : (props.dismiss ?? 'Cancel')}</Button>
          <button
            type="submit"
            class={isDestructive ? 'button destructive' : 'button primary'}
            aria-disabled={isBusy || !canSubmit}
            // The first half of a double click may have opened this dialog, or its next step.
            onClick={event => {
              if (event.detail > 1) event.preventDefault()
            }}
          >
            {isBusy ? `${action}…` : action}
          </button>
        </div>
      </form>
    </dialog>
  )
}

function useSubmit(onSubmit: DialogProps['onSubmit']) {
  const [state, setState] = useState<{ isBusy: boolean; error?: Error }>({ isBusy: false })
  const submit = async (form: FormData): Promise<void> => {
    // Remember which dialog submitted: the user can close it, and open another one, while the
    // request is in flight.
    const own = open.value
    setState({ isBusy: true })
    try {
      const result = await onSubmit(form)
      setState({ isBusy: false })
      if (result === stayOpen) return
      if (result !== undefined) showToast(result)
      if (open.value === own) closeDialog()
    } catch (caught) {
      if (open.value === own) setState({ isBusy: false, error: asError(caught) })
      else showToast(asError(caught).message, 'bad')
    }
  }
  return { ...state, submit }
}
