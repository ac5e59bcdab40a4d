// The keys and codes that 0.3.0 has stored. A change here needs a migration.

import { childSets } from '@klamm/protocol/bullmq'
import { jobStates } from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import { digits } from '../table/core/key-parts.ts'
import { storedStates } from './job.ts'
import { childSetKeys, detailKey, details, facts, kinds, waitingPrefix } from './keys.ts'

const listed = (table: object) => Object.entries(table).map(([name, key]) => `${key}=${name}`)
const words = (text: string) => text.split(/\s+/)

test('each kind of row has the key that it was released with', () => {
  expect(listed(kinds).sort()).toEqual(
    words(`A=waiter
      B=bullmq Bd=bullmqDeduplication Bm=bullmqMetrics Bn=bullmqNext Bs=bullmqScheduler
      C=declaration D=declined E=event F=subscribed
      Fh=everHandled Fp=period G=setAside H=statistics
      I=earlier K=skipped M=meta N=version O=output P=priority R=related
      S=keyState T=continuingTurn V=reader
      W=continuing Y=held a=active b=blocked c=completed d=delayed e=timer
      f=dependent g=group h=scheduler i!=token i=id j=job k=cancelled l=fact m=outbox n=detail
      o=arrival p=payload q=shared r=result s=session t=turn u=suspended v=inbox
      vd=importedPosition vf=forwardedPosition w=waiting x=dead y=early z=transaction`),
  )
  expect(listed(details)).toEqual(
    words(`a=attempt c=child d=dependency e=error f=failure g=signal k=validation l=log
      p=progress q=enqueued s=step t=dependents u=undo v=deferredEnd w=formerChild`),
  )
  expect(listed(facts)).toEqual(
    words(
      `b=backlog c=cancelled d=undeclared e=earlier h=hold i=intent k=keptCancel l=scheduled
      o=override p=placed r=retry s=keptSignals t=tick u=putOff w=window x=removed`,
    ),
  )
  expect(childSets.map(set => childSetKeys[set] + set).sort()).toEqual(
    words('0unprocessed 1processed 2ignored 3failed'),
  )
})

test('numbers, groups and priorities are encoded as they were released', () => {
  expect([0, 64, 2 ** 48 - 1].map(digits)).toEqual(['00000000', '00000010', 'oooooooo'])
  expect(detailKey(65, 'step', '"a"')).toBe('n00000011s"a"')
  expect([waitingPrefix('', 0), waitingPrefix('a"', -1)]).toEqual(['w""8000', 'w"a\\""7ooo'])
})

test('each state has the code that it was released with', () => {
  expect(storedStates).toEqual(
    words('waiting active delayed blocked suspended completed dead cancelled'),
  )
  expect([...jobStates].sort()).toEqual([...storedStates].sort())
})
