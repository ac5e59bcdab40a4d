// Replaying a subscription, and delivering or dropping the events that it has passed over.

import { useState } from 'preact/hooks'
import type {
  PassedOverRequest,
  ReplayPreview,
  SubscriptionState,
} from '../../../src/api/subscriptions.ts'
import { ChangeButton } from '../../components/change-button.tsx'
import { Dialog } from '../../components/dialog.tsx'
import { Select, TimeInput } from '../../components/fields.tsx'
import { PreviewedDialog } from '../../components/previewed.tsx'
import { Notice } from '../../components/states.tsx'
import { Plain } from '../../components/text.tsx'
import { change, queueUrl, request } from '../../lib/api.ts'
import { textOf } from '../../lib/form-values.ts'
import { count, plural } from '../../lib/format.ts'
import { visible } from '../../lib/visible.ts'

const starts = { time: 'A time', start: 'The start of the topic' }

export function ReplayButton(props: { queue: string }) {
  return <ChangeButton dialog={<ReplayDialog {...props} />}>Replay</ChangeButton>
}

function ReplayDialog({ queue }: { queue: string }) {
  const [start, setStart] = useState<keyof typeof starts>('time')
  const fieldsOf = (form: FormData) => ({
    from: start === 'time' ? `${new Date(textOf(form, 'time')).getTime()}` : start,
  })
  return (
    <PreviewedDialog<ReplayPreview>
      title="Replay the subscription"
      action="Replay"
      load={form => request('GET', queueUrl(queue, '/replay', fieldsOf(form)))}
      show={({ repeated, skipped }) => (
        <Notice tone={skipped > 0 ? 'bad' : 'warn'}>
          It goes back by {plural(repeated, 'record')}, whose handlers run even if they have run
          before. Existing jobs stay.{' '}
          {skipped > 0 && <strong>It skips {plural(skipped, 'unread record')}.</strong>}
        </Notice>
      )}
      canApply={({ repeated, skipped }) => repeated + skipped > 0}
      apply={async (_, form) => {
        await change('POST', queueUrl(queue, '/replay'), fieldsOf(form))
        return 'The replay has started'
      }}
    >
      <Select label="From" options={starts} value={start} onChange={setStart} />
      {start === 'time' && <TimeInput name="time" />}
    </PreviewedDialog>
  )
}

const verbs = { deliver: 'Deliver', drop: 'Drop' }
const effects = {
  deliver:
    'Those with a handler run once, after the later events of their keys, whose effects they may overwrite.',
  drop: 'The subscription forgets them. The topic keeps them, but only a replay delivers them.',
}

export function PassedOverEvents(state: SubscriptionState) {
  if (state.passedOver === undefined) return null
  const { count: total, due, names } = state.passedOver
  const buttons = (['deliver', 'drop'] as const).map(action => (
    <ChangeButton key={action} dialog={<Settle {...state} action={action} />}>
      {verbs[action]}
    </ChangeButton>
  ))
  return (
    <Notice tone="warn" action={buttons}>
      <strong>It has passed over {plural(total, 'event')} that had no handler.</strong>{' '}
      {due > 0 && `It is delivering ${count(due)}. `}
      <Plain text={names.map(each => `${each.name}: ${count(each.count)}`).join(', ')} />
    </Notice>
  )
}

function Settle(props: SubscriptionState & Pick<PassedOverRequest, 'action'>) {
  const { queue, action, events: handled, passedOver } = props
  const options = (passedOver?.names ?? []).map(({ name, count: n }): [string, string] => {
    const lacks = handled?.includes(name) === false ? ', no handler' : ''
    return [name, `${visible(name)} (${count(n)}${lacks})`]
  })
  const submit = async (form: FormData): Promise<string> => {
    const name = form.get('event') as string
    const body: PassedOverRequest = { action, events: name === '' ? undefined : [name] }
    const done = await change<{ count: number }>('POST', queueUrl(queue, '/passed-over'), body)
    if (action === 'drop') return `Dropped ${plural(done.count, 'event')}`
    if (done.count === 0) throw new Error('None of the listed events has a handler. Deploy one.')
    return `Delivering ${plural(done.count, 'event')}`
  }
  const title = `${verbs[action]} passed-over events`
  return (
    <Dialog title={title} action={verbs[action]} isDestructive onSubmit={submit}>
      <Select label="Events" name="event" options={[['', 'All'], ...options]} />
      <p>{effects[action]}</p>
    </Dialog>
  )
}
