// The dialogs that delete a group, and its offsets in one topic.

import type { GroupDetail, TopicLag } from '../../../src/api/groups.ts'
import { Dialog } from '../../components/dialog.tsx'
import { Select } from '../../components/fields.tsx'
import { Notice } from '../../components/states.tsx'
import { Strong } from '../../components/text.tsx'
import { apiUrl, change, request } from '../../lib/api.ts'
import { textOf } from '../../lib/form-values.ts'
import { plural } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { navigate } from '../../lib/router.ts'

export interface GroupDialogProps {
  group: GroupDetail
  /** The topics that match the page's search. */
  shown: readonly TopicLag[]
}

function Consequence({ group: { type } }: { group: GroupDetail }) {
  return (
    <Notice tone="warn">
      Its consumers then start where{' '}
      <code>{type === 'share' ? 'share.auto.offset.reset' : 'auto.offset.reset'}</code> says, so
      they skip records or read them again. This cannot be undone.
    </Notice>
  )
}

export function DeleteGroupDialog({ group, shown }: GroupDialogProps) {
  const { groupId, members, topics } = group
  const remove = async (): Promise<string> => {
    // Use `request()`, because `change()` would reload the page of the deleted group.
    await request('DELETE', apiUrl('group', { groupId }))
    navigate(href(['groups']))
    return `Deleted group ${groupId}`
  }
  return (
    <Dialog
      title="Delete group?"
      action="Delete"
      isDestructive
      canSubmit={!members}
      onSubmit={remove}
    >
      <p>
        This deletes <Strong text={groupId} /> and its offsets
        {topics ? ` in ${plural(topics, 'topic')}` : ''}.
      </p>
      {shown.length < group.topicLags.length && (
        <Notice tone="bad">
          The search does not limit this: it hides{' '}
          {plural(group.topicLags.length - shown.length, 'topic')}. To keep the offsets there, use
          Delete offsets.
        </Notice>
      )}
      {members ? (
        <Notice tone="bad">
          The group has {plural(members, 'member')}. Stop its consumers first.
        </Notice>
      ) : (
        <Consequence group={group} />
      )}
    </Dialog>
  )
}

export function DeleteOffsetsDialog({ group, shown }: GroupDialogProps) {
  const { groupId, members, topicLags } = group
  const remove = async (form: FormData): Promise<string> => {
    const topic = textOf(form, 'topic')
    const url = apiUrl('group/offsets', { groupId, topic })
    // Brokers may delete a group without members together with its last offsets.
    const isLast = !members && topicLags.length === 1
    await (isLast ? request : change)('DELETE', url)
    if (isLast) navigate(href(['groups']))
    return `Deleted the offsets in ${topic}`
  }
  return (
    <Dialog title="Delete offsets?" action="Delete offsets" isDestructive onSubmit={remove}>
      <Select
        label="Topic"
        name="topic"
        options={shown.map(
          ({ topic, partitions }) =>
            [topic, `${topic} (${plural(partitions, 'partition')})`] as const,
        )}
        hint="No member of the group may be subscribed to it."
      />
      <Consequence group={group} />
    </Dialog>
  )
}
