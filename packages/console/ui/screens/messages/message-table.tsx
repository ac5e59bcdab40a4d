// The table of messages, and the detail view that shows one message's key, value and headers.

import { useMemo, useState } from 'preact/hooks'
import type { Message, Payload } from '../../../src/api/messages.ts'
import { shownValue } from '../../../src/api/shown-value.ts'
import { Button } from '../../components/button.tsx'
import { CopyButton } from '../../components/copy-button.tsx'
import { Badge } from '../../components/layout.tsx'
import { ErrorNotice, Notice } from '../../components/states.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { Code, CodeBlock, Plain, RowProblem } from '../../components/text.tsx'
import { apiUrl, asError, request, withKey } from '../../lib/api.ts'
import { bytes, count, dash, sentence, timestamp } from '../../lib/format.ts'
import { hexDump, indentJson } from '../../lib/payload-text.ts'
import { href } from '../../lib/route.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { EventJobs } from '../queues/linked-jobs.tsx'

export const formatLabels = { json: 'JSON', text: 'Text', msgpack: 'msgpack', hex: 'Hex' }

const shownLabels = {
  ...formatLabels,
  avro: 'Avro',
  protobuf: 'Protobuf',
  'json-schema': 'JSON Schema',
  'group-record': 'Group record',
}

/** The formats that are visible from the text itself, or from the topic. */
const untagged: readonly Payload['format'][] = ['json', 'text', 'group-record']

const marks = { open: 'open transaction', aborted: 'aborted', unknown: 'may be uncommitted' }

const columns: readonly Column<Message>[] = [
  { title: 'Time', look: 'nowrap muted small', cell: message => timestamp(message.timestamp) },
  { title: 'Partition', look: 'number', cell: ({ partition }) => partition },
  { title: 'Offset', look: 'number', cell: ({ offset }) => count(offset) },
  {
    title: 'Key',
    look: 'clip',
    cell: ({ key }) =>
      key === null ? <span class="muted">{dash}</span> : <Preview payload={key} />,
  },
  {
    title: 'Value',
    look: 'fill tight',
    cell: ({ value, transaction }) => (
      <>
        {transaction !== undefined && (
          <>
            <Badge tone={transaction === 'aborted' ? 'bad' : 'warn'}>
              {marks[transaction]}
            </Badge>{' '}
          </>
        )}
        {value === null ? <Badge tone="neutral">tombstone</Badge> : <Preview payload={value} />}
      </>
    ),
  },
  { title: 'Size', look: 'number muted', cell: ({ value }) => bytes(value?.sizeBytes) },
]

function eventNameOf({ headers }: Message): string | undefined {
  return headers.findLast(({ name }) => name === 'klamm.event')?.value?.text
}

const eventColumns = columns.toSpliced(3, 0, {
  title: 'Event',
  look: 'clip',
  cell: message => <Plain text={eventNameOf(message) ?? dash} />,
})

export function keyOf({ partition, offset }: Message): string {
  return `${partition}:${offset}`
}

export function MessageTable({ topic, messages }: { topic: string; messages: readonly Message[] }) {
  return (
    <Table
      label="Messages"
      columns={messages.some(eventNameOf) ? eventColumns : columns}
      rows={messages}
      rowKey={keyOf}
      detail={message => <MessageDetail topic={topic} listed={message} />}
    />
  )
}

/** `text` says how many records an open transaction hides. */
export function HeldBackNotice({ text }: { text: string | undefined }) {
  if (text === undefined) return null
  const show = (
    <Button look="compact" onClick={() => setQuery({ uncommitted: true })}>
      Show them
    </Button>
  )
  return (
    <Notice tone="warn" action={show}>
      {sentence(text)}
    </Notice>
  )
}

function Preview({
  payload: { format, text, problem, ambiguity },
  maxLength = 200,
}: {
  payload: Payload
  maxLength?: number
}) {
  return (
    <>
      {!untagged.includes(format) && (
        <span class="tag" title={problem}>
          {format}
        </span>
      )}
      {ambiguity && <span class="tag">ambiguous</span>}
      <Code text={format === 'json' ? shownValue(text).text : text} maxLength={maxLength} />
    </>
  )
}

function MessageDetail({ topic, listed }: { topic: string; listed: Message }) {
  const { partition, offset } = listed
  const { keyFormat, valueFormat, uncommitted } = Object.fromEntries(useRoute().query)
  const [full, setFull] = useState<Message | Error | undefined>(undefined)
  const message = full === undefined || full instanceof Error ? listed : full
  const path = `topics/${topic}/messages/${partition}/${offset}`
  const loadFull = (): void => {
    const url = apiUrl(path, { keyFormat, valueFormat })
    request<Message>('GET', url).then(setFull, caught => setFull(asError(caught)))
  }
  const place = { from: 'offset', partition, offset, open: keyOf(listed) }
  const part = (name: 'key' | 'value', label: string) =>
    message[name] !== null && (
      <PayloadView
        label={label}
        payload={message[name]}
        downloadUrl={withKey(apiUrl(`${path}/${name}`))}
        onLoadFull={message === listed ? loadFull : undefined}
      />
    )
  return (
    <div class="stack">
      {full instanceof Error && <ErrorNotice error={full} />}
      {listed.transaction !== 'aborted' && <EventJobs topic={topic} path={`${path}/jobs`} />}
      {part('value', 'Value')}
      {part('key', 'Key')}
      {message.headerCount > 0 && <Headers message={message} />}
      <p class="small">
        <a href={href(['topics', topic], { ...place, keyFormat, valueFormat, uncommitted })}>
          Link to this message
        </a>
      </p>
    </div>
  )
}

interface PayloadProps {
  label: string
  payload: Payload
  downloadUrl: string
  onLoadFull: (() => void) | undefined
}

function PayloadView({ label, payload, downloadUrl, onLoadFull }: PayloadProps) {
  const { format, text, sizeBytes, isTruncated, problem, schemaId } = payload
  const { laidOut, types } = useMemo(() => {
    if (format === 'hex') return { laidOut: hexDump(text) }
    if (format === 'text') return { laidOut: text }
    const shown = shownValue(text)
    return { laidOut: indentJson(shown.text), types: shown.types }
  }, [format, text])
  return (
    <div class="payload">
      <div class="row">
        <h3>{label}</h3>
        <span class="muted small">
          {shownLabels[format]}, {bytes(sizeBytes)}
        </span>
        {schemaId !== undefined && (
          <a class="small" href={href(['schemas'], { id: schemaId })}>
            Schema {schemaId}
          </a>
        )}
        {isTruncated && <Badge tone="warn">truncated</Badge>}
        <span class="row push">
          {isTruncated && onLoadFull && (
            <Button look="compact" onClick={onLoadFull}>
              Load more content
            </Button>
          )}
          {!isTruncated && <CopyButton text={text} what={label.toLowerCase()} />}
          <a class="button quiet compact" href={downloadUrl} download>
            Download
          </a>
        </span>
      </div>
      <RowProblem error={problem ?? payload.ambiguity ?? null} />
      <CodeBlock label={label} text={laidOut} isJson={format !== 'text' && format !== 'hex'} />
      {types && (
        <span class="muted small">
          <Plain text={types} />
        </span>
      )}
    </div>
  )
}

function Headers({ message: { headers, headerCount } }: { message: Message }) {
  return (
    <div class="payload">
      <h3>
        Headers{' '}
        {headerCount > headers.length && (
          <span class="muted small">
            (the first {headers.length} of {count(headerCount)})
          </span>
        )}
      </h3>
      <dl class="facts code">
        {headers.flatMap(({ name, value }, i) => [
          <dt key={`name ${i}`} class="mono">
            <Plain text={name} />
          </dt>,
          <dd key={`value ${i}`}>
            {value === null ? (
              <i class="muted">null</i>
            ) : (
              <Preview payload={value} maxLength={4_096} />
            )}
          </dd>,
        ])}
      </dl>
    </div>
  )
}
