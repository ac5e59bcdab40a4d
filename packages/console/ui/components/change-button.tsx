// Buttons for actions that change the cluster. They are disabled in read-only mode.

import { cloneElement, type VNode } from 'preact'
import { session } from '../lib/api.ts'
import { useStore } from '../lib/store.ts'
import { Button, type ButtonProps } from './button.tsx'
import { openDialog } from './dialog.tsx'

type Effect = { dialog: VNode } | Pick<ButtonProps, 'onClick'>

export function ChangeButton(props: Omit<ButtonProps, 'onClick'> & Effect) {
  // Each opening needs an element of its own, by which a late response finds its dialog.
  const onClick = 'dialog' in props ? () => openDialog(cloneElement(props.dialog)) : props.onClick
  if (useStore(session)?.isReadOnly !== true) return <Button {...props} onClick={onClick} />
  return <Button {...props} onClick={onClick} disabled title="This console is read-only" />
}

/** A button in a table. It shows `verb`; its accessible name goes on with `of`, the row's item. */
export function RowButton(props: { verb: string; of: string; isDanger?: boolean; dialog: VNode }) {
  const { verb, of, isDanger, dialog } = props
  const look = isDanger ? 'compact danger' : 'compact'
  return (
    <ChangeButton look={look} label={`${verb} ${of}`} dialog={dialog}>
      {verb}
    </ChangeButton>
  )
}
