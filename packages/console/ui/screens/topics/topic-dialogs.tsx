// The dialogs that create a topic, add partitions to a topic, and delete a topic.

import type { AlterTopicRequest, CreateTopicRequest, Topic } from '../../../src/api/topics.ts'
import { Dialog } from '../../components/dialog.tsx'
import { Input, TextArea } from '../../components/fields.tsx'
import { Notice } from '../../components/states.tsx'
import { apiUrl, change, request } from '../../lib/api.ts'
import { numberField, pairsOf, textOf } from '../../lib/form-values.ts'
import { count, plural } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { navigate } from '../../lib/router.ts'
import type { Shown } from './shown.ts'

export function CreateTopicDialog() {
  const create = async (form: FormData): Promise<string> => {
    const configs = pairsOf(textOf(form, 'configs'), 'the configs')
    const topic: CreateTopicRequest = {
      name: textOf(form, 'name').trim(),
      ...numberField(form, 'partitions'),
      ...numberField(form, 'replicationFactor'),
      configs: Object.fromEntries(configs.map(({ name, value }) => [name, value.trim()])),
    }
    await change('POST', apiUrl('topics'), topic)
    navigate(href(['topics', topic.name]))
    return `Created topic ${topic.name}`
  }
  const number = { type: 'number', min: 1, placeholder: 'Cluster default' } as const
  return (
    <Dialog title="Create topic" action="Create" onSubmit={create}>
      <Input
        label="Name"
        name="name"
        required
        hint="Letters, digits, dots, dashes and underscores."
      />
      <div class="fields">
        <Input label="Partitions" name="partitions" {...number} />
        <Input label="Replication factor" name="replicationFactor" {...number} />
      </div>
      <TextArea
        label="Configs"
        name="configs"
        rows={3}
        placeholder={'retention.ms=7d\ncleanup.policy=compact'}
        hint="Optional. One name=value on each line."
      />
    </Dialog>
  )
}

export function AddPartitionsDialog({ topic: { name, partitions } }: { topic: Topic }) {
  const add = async (form: FormData): Promise<string> => {
    const total = Number(textOf(form, 'partitions'))
    await change('PATCH', apiUrl(`topics/${name}`), {
      partitions: total,
    } satisfies AlterTopicRequest)
    return `${name} now has ${plural(total, 'partition')}`
  }
  return (
    <Dialog title="Add partitions" action="Add partitions" onSubmit={add}>
      <Input
        label="New number of partitions"
        name="partitions"
        type="number"
        min={partitions + 1}
        required
        hint={`The topic currently has ${plural(partitions, 'partition')}.`}
      />
      <Notice tone="warn">
        Partitions cannot be removed later. New records may go to a different partition than earlier
        records with the same key, so consumers can see them out of order.
      </Notice>
    </Dialog>
  )
}

export function DeleteTopicDialog({ topic, shown }: { topic: Topic; shown: Shown }) {
  const { name, records, isUpperBound } = topic
  const remove = async (form: FormData): Promise<string> => {
    if (textOf(form, 'name') !== name) throw new Error(`Type ${name} to delete the topic.`)
    // Use `request()`, because `change()` would reload the page of the deleted topic.
    await request('DELETE', apiUrl(`topics/${name}`))
    navigate(href(['topics']))
    return `Deleted topic ${name}`
  }
  return (
    <Dialog title="Delete topic?" action="Delete" isDestructive onSubmit={remove}>
      <p class="plain">
        This deletes <strong>{name}</strong> and its{' '}
        {records === null || isUpperBound ? 'records' : plural(records, 'record')}
        {records !== null && isUpperBound && `, up to ${count(records)}`}. It cannot be undone.
      </p>
      {(shown.isSearch || shown.partitions !== undefined) && (
        <Notice tone="bad">
          The filter of this page does not limit this: the whole topic is deleted.
        </Notice>
      )}
      <Input label="Type the topic's name to confirm" name="name" required />
    </Dialog>
  )
}
