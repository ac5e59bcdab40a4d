// Form fields, each with its label and hint.

import type { ComponentChildren, InputHTMLAttributes, TextareaHTMLAttributes } from 'preact'
import { useId } from 'preact/hooks'

interface Labelled {
  label: string
  hint?: string | undefined
  name?: string
  disabled?: boolean
}

type InputProps = Labelled &
  Pick<
    InputHTMLAttributes<HTMLInputElement>,
    'defaultValue' | 'placeholder' | 'required' | 'min' | 'max' | 'step' | 'pattern' | 'maxLength'
  > & {
    list?: string
    value?: string
    onInput?: (event: { currentTarget: HTMLInputElement }) => void
    type?: 'text' | 'number' | 'password' | 'datetime-local'
    autocomplete?: 'off' | 'username' | 'current-password' | 'new-password'
  }

export function Input({ label, hint, type = 'text', ...attributes }: InputProps) {
  return (
    <Field label={label} hint={hint}>
      {ids => (
        <input
          class="input"
          // Preact has a separate props type for each input `type`, and rejects a union of them.
          type={type as 'text'}
          autocomplete="off"
          spellcheck={false}
          {...ids}
          {...attributes}
        />
      )}
    </Field>
  )
}

export function TimeInput(props: Pick<InputProps, 'name' | 'defaultValue'>) {
  return <Input label="Local time" type="datetime-local" step={1} required {...props} />
}

type TextAreaProps = Labelled &
  Pick<TextareaHTMLAttributes, 'value' | 'onInput' | 'autofocus'> & {
    rows: number
    placeholder?: string
    defaultValue?: string
  }

export function TextArea({ label, hint, ...attributes }: TextAreaProps) {
  return (
    <Field label={label} hint={hint}>
      {ids => <textarea class="input" spellcheck={false} {...ids} {...attributes} />}
    </Field>
  )
}

interface SelectProps<T extends string> extends Labelled {
  /**
   * An object that maps each value to its label, or a list of `[value, label]` pairs if the values
   * are not fixed.
   */
  options: Readonly<Record<T, string>> | readonly (readonly [T, string])[]
  /** If omitted, the select is uncontrolled and its first option is preselected. */
  value?: T
  onChange?: (value: T) => void
}

export function Select<T extends string>(props: SelectProps<T>) {
  const { label, hint, options, onChange, ...attributes } = props
  const pairs: readonly (readonly string[])[] = Array.isArray(options)
    ? options
    : Object.entries(options)
  return (
    <Field label={label} hint={hint}>
      {ids => (
        <select
          class="input"
          // Use `onInput`, not `onChange`: a form that re-renders on the `input` event would reset
          // the value before `change` fires.
          onInput={event => onChange?.(event.currentTarget.value as T)}
          {...ids}
          {...attributes}
        >
          {pairs.map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      )}
    </Field>
  )
}

interface CheckboxProps {
  label: string
  checked: boolean
  onChange: (checked: boolean) => void
}

export function Checkbox({ label, checked, onChange }: CheckboxProps) {
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={checked}
        onChange={event => onChange(event.currentTarget.checked)}
      />
      {label}
    </label>
  )
}

interface FieldProps extends Labelled {
  children: (ids: { id: string; 'aria-describedby': string | undefined }) => ComponentChildren
}

function Field({ label, hint, children }: FieldProps) {
  const id = useId()
  const hintId = hint === undefined ? undefined : `${id}-hint`
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {children({ id, 'aria-describedby': hintId })}
      {hint !== undefined && (
        <p id={hintId} class="muted small">
          {hint}
        </p>
      )}
    </div>
  )
}
