// Shows text that comes from the cluster: names, keys, values, headers and error messages.

import { useState } from 'preact/hooks'
import { count } from '../lib/format.ts'
import { shorten, textParts } from '../lib/visible.ts'
import { Button } from './button.tsx'

/** The number of characters shown initially in a text block, and added by each "Show more". */
const blockStep = 20_000

interface PlainProps {
  text: string
  maxLength?: number
  isMultiline?: boolean
}

/** `bdi` keeps right-to-left text from reordering its neighbours. */
export function Plain({ text, maxLength = 300, isMultiline = false }: PlainProps) {
  if (text === '') return <i class="muted">empty</i>
  return (
    <bdi class="plain" dir="ltr">
      {textParts(shorten(text, maxLength), isMultiline).map(part =>
        part.isEscape ? <span class="escape">{part.text}</span> : part.text,
      )}
    </bdi>
  )
}

export function Strong(props: PlainProps) {
  return (
    <strong>
      <Plain {...props} />
    </strong>
  )
}

export function Code(props: PlainProps) {
  return (
    <code>
      <Plain {...props} />
    </code>
  )
}

export function TextLink({ href, ...props }: PlainProps & { href: string }) {
  return (
    <a href={href}>
      <Plain {...props} />
    </a>
  )
}

interface BlockProps {
  text: string
  label: string
  /** If true, JSON keys, numbers and literals are syntax-highlighted. */
  isJson?: boolean
}

export function CodeBlock({ text, label, isJson = false }: BlockProps) {
  const [maxLength, setMaxLength] = useState(blockStep)
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section class="code" tabIndex={0} aria-label={label}>
      <code>
        {isJson ? (
          <Json text={shorten(text, maxLength)} />
        ) : (
          <Plain text={text} maxLength={maxLength} isMultiline />
        )}
      </code>
      {text.length > maxLength && (
        <p>
          <Button look="compact" onClick={() => setMaxLength(maxLength + blockStep)}>
            Show more ({count(text.length - maxLength)} characters left)
          </Button>
        </p>
      )}
    </section>
  )
}

/** Splitting JSON text on this pattern puts strings, numbers and literals at the odd indexes. */
const jsonValue = /("[^"\\]*(?:\\.[^"\\]*)*"?|[\w.+-]+)/

function Json({ text }: { text: string }) {
  const parts = text.split(jsonValue).map((part, i, all) => {
    const plain = part !== '' && <Plain text={part} maxLength={part.length} isMultiline />
    if (i % 2 === 0) return plain
    const isKey = all[i + 1]?.startsWith(':') === true
    const look = isKey ? 'json-key' : part.startsWith('"') ? undefined : 'json-literal'
    return (
      <span key={i} class={look}>
        {plain}
      </span>
    )
  })
  return <>{parts}</>
}

/** Shown below a row's name to explain why some of the row's numbers are missing. */
export function RowProblem({ error }: { error: string | null }) {
  if (error === null) return null
  return (
    <p class="toned warn small">
      <Plain text={error} />
    </p>
  )
}

/** Shows the parts in backticks as code. */
export function Sentence({ text }: { text: string }) {
  const parts = text.split(/`([^`]+)`/).map((part, i) => {
    const plain = part !== '' && <Plain text={part} maxLength={2_000} />
    return i % 2 === 0 ? plain : <code key={i}>{plain}</code>
  })
  return <>{parts}</>
}
