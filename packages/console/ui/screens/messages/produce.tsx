// The dialog that produces one message.

import { useState } from 'preact/hooks'
import type { Format, Produced, ProduceRequest } from '../../../src/api/messages.ts'
import type { Topic } from '../../../src/api/topics.ts'
import { Dialog } from '../../components/dialog.tsx'
import { Input, Select, TextArea } from '../../components/fields.tsx'
import { apiUrl, change } from '../../lib/api.ts'
import { numberField, pairsOf, textOf } from '../../lib/form-values.ts'

const formats = { text: 'Text', json: 'JSON', msgpack: 'msgpack (enter JSON)', hex: 'Hex' }

export function ProduceDialog({ topic }: { topic: Topic }) {
  const [format, setFormat] = useState<Format | 'tombstone'>('text')
  const produce = async (form: FormData): Promise<string> => {
    const key = textOf(form, 'key')
    const body: ProduceRequest = {
      ...numberField(form, 'partition'),
      key: key === '' ? null : { format: textOf(form, 'keyFormat') as Format, text: key },
      value: format === 'tombstone' ? null : { format, text: textOf(form, 'value') },
      headers: pairsOf(textOf(form, 'headers'), 'the headers'),
    }
    const url = apiUrl(`topics/${topic.name}/messages`)
    const { partition, offset } = await change<Produced>('POST', url, body)
    return `Produced to partition ${partition} at offset ${offset}`
  }
  return (
    <Dialog title="Produce a message" action="Produce" isWide onSubmit={produce}>
      <TextArea label="Value" name="value" rows={7} disabled={format === 'tombstone'} />
      <div class="fields">
        <Select
          label="Value format"
          options={{ ...formats, tombstone: 'Tombstone (null)' }}
          value={format}
          onChange={setFormat}
        />
        <Input label="Key" name="key" placeholder="None" />
        <Select label="Key format" name="keyFormat" options={formats} />
        <Input
          label="Partition"
          name="partition"
          type="number"
          min={0}
          max={topic.partitions - 1}
          placeholder="Chosen by the key"
        />
      </div>
      <TextArea
        label="Headers"
        name="headers"
        rows={2}
        hint="Optional. One name=value on each line."
      />
    </Dialog>
  )
}
