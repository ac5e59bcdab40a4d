// The live tail, which shows new messages with the newest on top. Pausing freezes the displayed
// rows, but the stream keeps receiving messages.

import { Fragment } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Message, TailEvents } from '../../../src/api/messages.ts'
import { Button } from '../../components/button.tsx'
import { Badge } from '../../components/layout.tsx'
import { Empty, ErrorNotice, Notice } from '../../components/states.tsx'
import { ApiError, noteErrorCode, withKey } from '../../lib/api.ts'
import { count, plural } from '../../lib/format.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { HeldBackNotice, keyOf, MessageTable } from './message-table.tsx'

/** The page keeps only the newest rows. */
const maxRows = 200

/** The server sends an event at once, and then at least every 10 s. */
const silenceMs = 30_000

const silence =
  'The live tail receives nothing. A proxy or a middleware may be buffering or compressing it.'

interface TailState {
  readonly rows: readonly Message[]
  readonly received: number
  readonly skipped: number
  /** The value of `received` wherever messages may be missing, newest first. */
  readonly gaps: readonly number[]
  readonly resume?: string | undefined
  readonly heldBack?: string | undefined
  readonly status: 'connecting' | 'live' | TailEvents['end']['stoppedBy'] | Error
}

function withGap({ gaps, received }: TailState): number[] {
  return [...new Set([received, ...gaps])].slice(0, maxRows)
}

function useTail(url: string): { state: TailState; restart: () => void } {
  const [state, setState] = useState<TailState>({
    rows: [],
    received: 0,
    skipped: 0,
    gaps: [],
    status: 'connecting',
  })
  const [attempt, setAttempt] = useState(0)
  useEffect(() => {
    const from = state.resume ? `${url.includes('?') ? '&' : '?'}resume=${state.resume}` : ''
    const source = new EventSource(withKey(url + from))
    // Each new stream counts skipped messages from zero, so add the count of earlier streams.
    const skippedBefore = state.skipped
    const on = <Name extends keyof TailEvents>(
      name: Name,
      handle: (data: TailEvents[Name]) => void,
    ) => source.addEventListener(name, event => handle(JSON.parse(event.data)))
    // Close the EventSource: it would otherwise reconnect and silently miss messages in between.
    const stop = (status: TailState['status']): void => {
      source.close()
      clearTimeout(timer)
      setState(last => ({ ...last, status }))
    }
    const watch = () => setTimeout(() => stop(new ApiError('UNREACHABLE', silence)), silenceMs)
    let timer = watch()
    source.addEventListener('messages', () => {
      clearTimeout(timer)
      timer = watch()
    })
    on('messages', ({ items, skipped, heldBack, resume }) =>
      setState(last => ({
        gaps: skippedBefore + skipped > last.skipped ? withGap(last) : last.gaps,
        resume,
        rows: [...items.toReversed(), ...last.rows].slice(0, maxRows),
        received: last.received + items.length,
        skipped: skippedBefore + skipped,
        heldBack,
        status: 'live',
      })),
    )
    on('end', ({ stoppedBy }) => stop(stoppedBy))
    on('failure', ({ error }) => {
      noteErrorCode(error.code)
      stop(new ApiError(error.code, error.message))
    })
    source.onerror = () => stop(new ApiError('UNREACHABLE', 'The live tail lost its connection.'))
    return () => {
      source.close()
      clearTimeout(timer)
    }
  }, [url, attempt])
  const restart = (): void => {
    setState(last => ({
      ...last,
      gaps: last.resume ? last.gaps : withGap(last),
      status: 'connecting',
    }))
    setAttempt(attempt + 1)
  }
  return { state, restart }
}

export function Tail({ topic, url }: { topic: string; url: string }) {
  const { state, restart } = useTail(url)
  const { status, received, skipped } = state
  const [isPausedByButton, setPaused] = useState(false)
  const open = useRoute().query.get('open')
  const shown = useRef(state)
  // Pause while a row is expanded, so that new messages do not move it while the user reads it.
  const isPaused = isPausedByButton || shown.current.rows.some(row => keyOf(row) === open)
  if (!isPaused) shown.current = state
  const { rows } = shown.current
  const togglePause = (): void => {
    setPaused(!isPaused)
    setQuery({ open: undefined })
  }
  return (
    <>
      <div class="pager row small muted">
        <TailStatus status={status} isPaused={isPaused} />
        <span>
          {plural(received, 'message')} received
          {isPaused && `, ${count(received - shown.current.received)} since the pause`}
          {received > maxRows && `. The page keeps the newest ${maxRows}`}
          {skipped > 0 && `. ${count(skipped)} arrived too fast and were skipped`}
        </span>
        <Button look="compact push" icon={isPaused ? 'play' : 'pause'} onClick={togglePause}>
          {isPaused ? 'Resume' : 'Pause'}
        </Button>
      </div>
      <HeldBackNotice text={state.heldBack} />
      {status instanceof Error && <ErrorNotice error={status} onRetry={restart} />}
      {(status === 'bytes' || status === 'time') && (
        <Notice
          tone="info"
          action={
            <Button look="compact" onClick={restart}>
              Start again
            </Button>
          }
        >
          The live tail stopped at its {status === 'time' ? 'time' : 'size'} limit.
        </Notice>
      )}
      <Rows topic={topic} state={shown.current} />
      {rows.length === 0 && status === 'live' && (
        <Empty title="Waiting for new messages">They appear here as they are produced.</Empty>
      )}
    </>
  )
}

function Rows({ topic, state: { rows, received, gaps } }: { topic: string; state: TailState }) {
  const starts = [0, ...gaps.map(at => received - at).filter(start => start <= rows.length)]
  return starts.map((start, i) => {
    const messages = rows.slice(start, starts[i + 1])
    return (
      <Fragment key={gaps[i] ?? 'first'}>
        {i > 0 && (
          <Notice tone="warn">
            Messages may be missing here. Leave the live tail to see them.
          </Notice>
        )}
        {messages.length > 0 && <MessageTable topic={topic} messages={messages} />}
      </Fragment>
    )
  })
}

function TailStatus({ status, isPaused }: { status: TailState['status']; isPaused: boolean }) {
  if (status === 'connecting') return <Badge tone="neutral">Connecting</Badge>
  if (status !== 'live') return <Badge tone="neutral">Stopped</Badge>
  if (isPaused) return <Badge tone="warn">Paused</Badge>
  return (
    <Badge tone="good">
      <i class="dot" />
      Live
    </Badge>
  )
}
