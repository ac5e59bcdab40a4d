// The button that every screen uses.

import type { ComponentChildren } from 'preact'
import { Icon, type IconName } from './icon.tsx'

export interface ButtonProps {
  /** The button's style: any of `primary`, `danger`, `destructive`, `quiet` and `compact`. */
  look?: string
  icon?: IconName
  /** The accessible name, for a button whose content does not describe it. */
  label?: string
  disabled?: boolean
  title?: string
  isExpanded?: boolean
  onClick: () => void
  children?: ComponentChildren
}

export function Button(props: ButtonProps) {
  const { look = '', icon, label, disabled, title, isExpanded, onClick, children } = props
  return (
    <button
      type="button"
      class={`button ${look}`}
      aria-label={label}
      aria-expanded={isExpanded}
      title={title}
      disabled={disabled}
      onClick={onClick}
    >
      {icon !== undefined && <Icon name={icon} />}
      {children}
    </button>
  )
}
