// The recovery from a lost quorum: the offer on the overview, and the dialog that shows the plan.

import { useState } from 'preact/hooks'
import type { Recovery, RecoveryRequest } from '../../src/api/operations.ts'
import { ChangeButton } from '../components/change-button.tsx'
import { Dialog } from '../components/dialog.tsx'
import { Checkbox } from '../components/fields.tsx'
import { Card } from '../components/layout.tsx'
import { Loaded, Notice } from '../components/states.tsx'
import { Plain } from '../components/text.tsx'
import { apiUrl, change } from '../lib/api.ts'
import { count, plural } from '../lib/format.ts'
import { useApi } from '../lib/use-api.ts'

const maxLosses = 30

const outcomes = {
  missing: 'will be empty',
  behind: 'may lack acknowledged records',
  corrupt: 'corrupt, and will stay offline',
} as const

export function RecoveryOffer() {
  return (
    <Card title="Loss of quorum" isPadded>
      <p>
        If the other instances and their disks are gone for good, the cluster can continue from a
        broker that still runs. Keep its instance running: it may have the last copy of the data.
      </p>
      <div class="row">
        <ChangeButton dialog={<RecoveryDialog />}>Review recovery</ChangeButton>
      </div>
    </Card>
  )
}

function RecoveryDialog() {
  const url = apiUrl('operations/recovery')
  const plan = useApi<Recovery>(url, 0)
  const [isSure, setSure] = useState(false)
  const recover = async (): Promise<string> => {
    const request: RecoveryRequest = { confirm: plan.data?.id ?? '' }
    const { brokerId } = await change<Recovery>('POST', url, request)
    return `Recovered from broker ${brokerId}`
  }
  return (
    <Dialog
      title="Recover the cluster"
      action="Recover"
      isDestructive
      isWide
      canSubmit={isSure}
      onSubmit={recover}
    >
      <Loaded from={plan}>
        {data => (
          <>
            <Plan plan={data} />
            <Checkbox
              label="The other voters are gone for good. I know that this cannot be undone."
              checked={isSure}
              onChange={setSure}
            />
          </>
        )}
      </Loaded>
    </Dialog>
  )
}

function Plan({ plan }: { plan: Recovery }) {
  return (
    <>
      <Notice tone="info">
        <strong>Broker {plan.brokerId}</strong> at <Plain text={plan.address} /> becomes the only
        voter. These brokers are given up:
        <ul>
          {plan.givenUp.map(({ brokerId, address = 'an unknown address', problem = 'running' }) => (
            <li key={brokerId}>
              <Plain text={`Broker ${brokerId} at ${address}: ${problem}`} maxLength={400} />
            </li>
          ))}
        </ul>
      </Notice>
      <Losses plan={plan} />
      <Notice tone="warn">
        <strong>Before you confirm</strong>
        <ul>
          {plan.warnings.map(text => (
            <li key={text}>
              <Plain text={text} maxLength={1_000} />
            </li>
          ))}
        </ul>
      </Notice>
    </>
  )
}

function Losses({ plan: { losses, partitionCount, queues, mayLackWrites } }: { plan: Recovery }) {
  const complete = losses.reduce((n, { partitions }) => n - partitions.length, partitionCount)
  // The user's own topics come before internal ones.
  const sorted = [...losses].sort(
    (a, b) => Number(a.topic.startsWith('__')) - Number(b.topic.startsWith('__')),
  )
  return (
    <Notice tone={losses.length === 0 ? (mayLackWrites ? 'warn' : 'good') : 'bad'}>
      <strong>
        {mayLackWrites ? 'In sync' : 'Complete'}: {count(complete)} of{' '}
        {plural(partitionCount, 'partition')}
      </strong>
      , as of this broker's last contact with the controller.
      {mayLackWrites && ' Whether they lack later writes is unknown.'}
      {queues.length > 0 && (
        <Plain
          text={` Jobs may be lost or run again in: ${queues.join(', ')}.`}
          maxLength={2_000}
        />
      )}
      {losses.length > 0 && (
        <ul>
          {sorted.slice(0, maxLosses).map(({ topic, copy, partitions }) => (
            <li key={`${copy} ${topic}`}>
              <Plain text={topic} />, {plural(partitions.length, 'partition')}: {outcomes[copy]}
            </li>
          ))}
          {losses.length > maxLosses && <li>And {count(losses.length - maxLosses)} more.</li>}
        </ul>
      )}
    </Notice>
  )
}
