// The fields for the key or the value of a new message: its format, its schema and its text.

import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Format, PayloadInput } from '../../../src/api/messages.ts'
import type { SchemaExample, SubjectNames } from '../../../src/api/schemas.ts'
import { Button } from '../../components/button.tsx'
import { Input, Select, TextArea } from '../../components/fields.tsx'
import { ErrorNotice, Warning } from '../../components/states.tsx'
import { apiUrl } from '../../lib/api.ts'
import { textOf } from '../../lib/form-values.ts'
import { indentJson } from '../../lib/payload-text.ts'
import { useApi } from '../../lib/use-api.ts'
import { typeLabels } from '../schemas/schemas.tsx'

type Part = 'key' | 'value'
type Choice = Format | 'schema' | 'tombstone'

const labels = { key: 'Key', value: 'Value' } as const

const hints = {
  AVRO: 'Decimals, times and UUIDs are strings, and bytes are in base64.',
  PROTOBUF: 'Enums are given by name, and bytes in base64.',
  JSON: 'It is validated, and then sent as it is.',
} as const

/** Null for a tombstone, and for an empty key. */
export function payloadIn(form: FormData, part: Part): PayloadInput | null {
  const [format, text] = [textOf(form, `${part}Format`) as Choice, textOf(form, part)]
  if (format === 'tombstone' || (part === 'key' && text === '')) return null
  if (format !== 'schema') return { format, text }
  const [version, messageName] = [textOf(form, `${part}Version`), textOf(form, `${part}Message`)]
  if (version === '') throw new Error(`The schema of the ${part} has not been loaded.`)
  const subject = textOf(form, `${part}Subject`)
  return { format, text, subject, version: Number(version), ...(messageName && { messageName }) }
}

function formatsOf(part: Part, hasSubjects: boolean): (readonly [Choice, string])[] {
  return [
    ['text', 'Text'],
    ['json', 'JSON'],
    ...(hasSubjects ? ([['schema', 'Schema (JSON)']] as const) : []),
    ['msgpack', 'msgpack (enter JSON)'],
    ['hex', 'Hex'],
    ...(part === 'value' ? ([['tombstone', 'Tombstone (null)']] as const) : []),
  ]
}

interface PayloadProps {
  part: Part
  topic: string
  /** Undefined while the subjects are loading. */
  subjects: SubjectNames | undefined
}

export function PayloadFields({ part, topic, subjects }: PayloadProps) {
  const label = labels[part]
  const names = subjects?.names ?? []
  const own = names.find(name => name === `${topic}-${part}`)
  const [chosen, setChosen] = useState<Choice | undefined>(undefined)
  const format = chosen ?? (own === undefined ? 'text' : 'schema')
  const isSchema = format === 'schema'
  const schema = useSchema(isSchema ? (own ?? names[0]) : undefined)
  const { data, error, reload } = schema.resource
  const example = data && indentJson(data.example ?? '')
  const [text, setText] = useText(example)
  const isLine = part === 'key' && !isSchema
  const onInput = (event: { currentTarget: { value: string } }) =>
    setText(event.currentTarget.value)
  const field = {
    label,
    name: part,
    value: text,
    onInput,
    placeholder: part === 'key' ? 'None' : '',
  }
  const hint =
    data && `${typeLabels[data.schemaType]}, schema ${data.id}. ${hints[data.schemaType]}`
  return (
    <div class="stack">
      <div class="fields">
        <Select<Choice>
          label={`${label} format`}
          name={`${part}Format`}
          options={formatsOf(part, names.length > 0)}
          value={format}
          onChange={setChosen}
        />
        {isSchema && <SchemaSelects part={part} names={names} schema={schema} />}
        {isLine && <Input {...field} />}
      </div>
      {error && <ErrorNotice error={error} onRetry={reload} />}
      {data?.warnings.slice(0, 3).map(warning => (
        <Warning key={warning} text={warning} />
      ))}
      {!isLine && (
        <TextArea
          {...field}
          rows={part === 'value' ? 8 : 3}
          autofocus={part === 'value'}
          disabled={format === 'tombstone'}
          hint={hint}
        />
      )}
      {example && text !== example && (
        <div class="row">
          <Button look="compact" onClick={() => setText(example)}>
            Replace the {part} with an example
          </Button>
        </div>
      )}
    </div>
  )
}

/** A new example replaces only an empty text or the last example, never what was typed. */
function useText(example: string | undefined) {
  const [text, setText] = useState('')
  const last = useRef('')
  useLayoutEffect(() => {
    if (example === undefined) return
    const replaced = last.current
    last.current = example
    setText(typed => (typed === '' || typed === replaced ? example : typed))
  }, [example])
  return [text, setText] as const
}

interface SchemaChoice {
  readonly subject: string
  readonly version?: string
  readonly messageName?: string
}

/** Loads nothing if `firstSubject` is undefined. */
function useSchema(firstSubject: string | undefined) {
  const [chosen, choose] = useState<SchemaChoice | undefined>(undefined)
  const choice = chosen ?? { subject: firstSubject ?? '' }
  const url = firstSubject === undefined ? undefined : apiUrl('schema/example', { ...choice })
  const loaded = useApi<SchemaExample>(url, 0)
  // What was loaded for another choice must be neither shown nor submitted.
  const isCurrent = url !== undefined && !loaded.isLoading
  const resource = isCurrent ? loaded : { ...loaded, data: undefined, error: undefined }
  return {
    choice,
    choose,
    resource,
    last: loaded.data?.subject === choice.subject ? loaded.data : undefined,
  }
}

interface SelectsProps {
  part: Part
  names: readonly string[]
  schema: ReturnType<typeof useSchema>
}

function SchemaSelects({ part, names, schema: { choice, choose, last } }: SelectsProps) {
  const label = labels[part]
  const { subject, version = `${last?.version ?? ''}` } = choice
  const versions = last?.versions.map(String).reverse() ?? [version]
  const messageNames = `${last?.version}` === version ? (last?.messageNames ?? []) : []
  const pairs = (values: readonly string[]) => values.map(value => [value, value] as const)
  return (
    <>
      <Select
        label={`${label} subject`}
        name={`${part}Subject`}
        options={pairs(names)}
        value={subject}
        onChange={subject => choose({ subject })}
      />
      <Select
        label={`${label} version`}
        name={`${part}Version`}
        options={versions.map(
          (each, i) => [each, last && i === 0 ? `${each} (latest)` : each] as const,
        )}
        value={version}
        onChange={version => choose({ subject, version })}
      />
      {messageNames.length > 1 && (
        <Select
          label={`${label} message`}
          name={`${part}Message`}
          options={pairs(messageNames)}
          value={choice.messageName ?? messageNames[0] ?? ''}
          onChange={messageName => choose({ subject, version, messageName })}
        />
      )}
    </>
  )
}
