// The filters of a message search, and the dialog that adds or edits one.

import { useState } from 'preact/hooks'
import type { Filter } from '../../../src/api/messages.ts'
import { Button } from '../../components/button.tsx'
import { Dialog, openDialog } from '../../components/dialog.tsx'
import { Checkbox, Input, Select } from '../../components/fields.tsx'
import { Plain } from '../../components/text.tsx'
import { describeFilter, operators, parseFilters } from '../../lib/filters.ts'
import { textOf } from '../../lib/form-values.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { visible } from '../../lib/visible.ts'

/** These limits match the ones that the server enforces. */
const maxFilters = 10
const maxValueLength = 256

const fields = { value: 'Value', key: 'Key', header: 'Header' }

function save(filters: readonly Filter[]): void {
  setQuery({ filters: filters.length === 0 ? undefined : JSON.stringify(filters) })
}

export function FilterBar() {
  const filters = parseFilters(useRoute().query.get('filters'))
  if (filters === undefined) return <Button onClick={() => save([])}>Remove invalid filters</Button>
  const edit = (index: number): void => {
    const onSave = (filter: Filter): void => save(filters.toSpliced(index, 1, filter))
    openDialog(<FilterDialog filter={filters[index]} onSave={onSave} />)
  }
  return (
    <>
      {filters.map((filter, index) => (
        <span key={index} class="filter">
          <Button look="quiet" title="Edit this filter" onClick={() => edit(index)}>
            <Plain text={describeFilter(filter)} maxLength={48} />
          </Button>
          <Button
            look="quiet"
            icon="close"
            label={`Remove filter ${visible(describeFilter(filter))}`}
            onClick={() => save(filters.toSpliced(index, 1))}
          />
        </span>
      ))}
      <Button
        icon="plus"
        disabled={filters.length >= maxFilters}
        onClick={() => edit(filters.length)}
      >
        Add filter
      </Button>
    </>
  )
}

interface FilterDialogProps {
  filter: Filter | undefined
  onSave: (filter: Filter) => void
}

function FilterDialog({ filter, onSave }: FilterDialogProps) {
  const [field, setField] = useState(filter?.field ?? 'value')
  const [op, setOp] = useState(filter?.op ?? 'contains')
  const [not, setNot] = useState(filter?.not ?? false)
  const submit = (form: FormData): undefined => {
    const path = textOf(form, 'path')
    onSave({
      field,
      ...(path === '' ? {} : { path }),
      op,
      ...(op === 'exists' ? {} : { value: textOf(form, 'value') }),
      ...(not ? { not } : {}),
    })
  }
  return (
    <Dialog title={filter ? 'Edit filter' : 'Add filter'} action="Apply" onSubmit={submit}>
      <div class="fields">
        <Select label="Look in" options={fields} value={field} onChange={setField} />
        <Input
          label={field === 'header' ? 'Header name' : 'Path (optional)'}
          name="path"
          defaultValue={filter?.path ?? ''}
          placeholder={field === 'header' ? 'trace-id' : 'items.0.price'}
          required={field === 'header'}
        />
      </div>
      <div class="fields">
        <Select label="Condition" options={operators} value={op} onChange={setOp} />
        <Input
          label="Compare with"
          name="value"
          defaultValue={filter?.value ?? ''}
          maxLength={maxValueLength}
          disabled={op === 'exists'}
          required={op !== 'equals'}
        />
      </div>
      <Checkbox label="Show the messages that do not match" checked={not} onChange={setNot} />
      <p class="muted small">
        A path selects a field of a payload that is shown as JSON. A message must match every
        filter.
      </p>
    </Dialog>
  )
}
