/**
 * Modal dialogs that ask before a change. One stays open while its change is in flight, and if that fails.
 * None replaces or deletes a value that it has not shown.
 */
import type { Failure, Meaning, ValueView } from './answers.ts'
import { type Change, presentValue } from './api.ts'
import { button, type Content, form, h, replace } from './dom.ts'
import { changesOf } from './value-editor.ts'
import { toBase64 } from './value-forms.ts'
import { note, soft, typed } from './widgets.ts'
import { type Write, Writer } from './writer.ts'

/** `write.done` runs after the dialog has closed and given the focus back. */
export function showDialog(title: Content, content: Content, write: Write): void {
  const fields = form(() => writer.submit(), { class: 'stack' }, h('h2', { id: 'asked' }, title), content)
  const dialog = h('dialog', { class: 'card', 'aria-labelledby': 'asked' }, fields)
  const writer: Writer = new Writer(fields, write, () => dialog.close())
  const cancel = button('Cancel', () => dialog.close(), { class: 'push' })
  fields.append(writer.element, h('div', { class: 'row' }, cancel, writer.button))
  dialog.addEventListener('cancel', event => writer.isBusy && event.preventDefault())
  // A browser lets the second Escape close a dialog in any case.
  dialog.addEventListener('close', () => (writer.isBusy ? dialog.showModal() : dialog.remove()))
  document.body.append(dialog)
  dialog.showModal()
}

/** A question about one screen must not stay over another. A dialog whose change is in flight stays. */
export function closeDialogs(): void {
  for (const dialog of document.querySelectorAll('dialog')) dialog.close()
}

/** Undefined if the znode does not exist. */
type Present = ValueView | undefined

interface Replacement extends Omit<Write, 'change' | 'conflict'> {
  readonly path: string
  readonly title: Content
  /** That of the value on the screen, if the operator has decided by it. */
  readonly shownMzxid?: string
  /** What the change does to this value. */
  effect(present: Present): Content
  change(present: Present): Change
}

/** The parameters with which a change replaces this version, and no other. */
export const versionOf = ({ version, mzxid }: Pick<ValueView, 'version' | 'mzxid'>) => ({
  version: `${version}`,
  mzxid,
})

/** Shows what a change does to the present value, and after a conflict what it does to the newer one. */
export function showReplacingDialog(first: Present, replacement: Replacement): void {
  // The caller has first read the value, and the operator may have clicked again meanwhile.
  if (document.querySelector('dialog[open]') !== null) return
  const { path, title, shownMzxid = first?.mzxid, effect, change } = replacement
  const content = h('div', { class: 'stack' })
  let present = first
  const draw = (isConflict: boolean) => replace(content, isConflict && conflictNote(present), effect(present))
  draw(present?.mzxid !== shownMzxid)
  showDialog(title, content, {
    ...replacement,
    change: () => change(present),
    async conflict() {
      const newer = await presentValue(path)
      if (newer?.mzxid === present?.mzxid) return false
      present = newer
      draw(true)
      return true
    },
  })
}

function conflictNote(present: Present): Content {
  const what = present === undefined ? 'deleted this znode' : `written version ${present.version}`
  return h('div', { role: 'alert' }, note('warn', 'Conflict.', `Another client has ${what}.`))
}

export function showNewChildDialog(parent: string, done: Write['done']): void {
  // White space at either end of a name is invisible.
  const rule = { pattern: '\\S(.*\\S)?', title: 'A name has no space at either end.' }
  const name = h('input', { required: true, autocapitalize: 'off', spellcheck: 'false', ...rule })
  const place = () => ({ path: parent, name: name.value, typed: 'true' })
  showCreatingDialog(['New child of ', typed(parent)], h('label', {}, 'Name or key', name), place, done)
}

/** For a path that has no znode. Its parents may be missing too. */
export function showFirstValueDialog(path: string, done: Write['done']): void {
  showCreatingDialog(
    ['First value of ', typed(path)],
    undefined,
    () => ({ path, parents: 'true', typed: 'true' }),
    done,
  )
}

export function showFirstSettingsDialog(path: string): void {
  const hint = soft('Settings take a JSON object with the keys that are to differ from their defaults.')
  showCreatingDialog(
    ['First value of ', typed(path)],
    hint,
    () => ({ path, parents: 'true' }),
    () => undefined,
  )
}

/** @param place the parameters of the change. With `typed`, the server finds what the path means, or asks. */
function showCreatingDialog(title: Content, fields: Content, place: () => Change['parameters'], done: Write['done']) {
  const value = h('textarea', { rows: 5, spellcheck: 'false', autocapitalize: 'off' })
  const [top, question, existing] = [h('div', {}, fields), h('div', {}), h('div', { class: 'stack' })]
  const about = soft('It is persistent, and gets the ACL of its parent.')
  const base64 = () => toBase64(new TextEncoder().encode(value.value))
  /** The parameters that overwrite the value in `existing`. */
  let overwriting: ({ readonly path: string } & ReturnType<typeof versionOf>) | undefined
  const forgetExisting = (): void => {
    overwriting = undefined
    replace(existing)
  }
  top.addEventListener('input', () => replace(question))
  for (const part of [top, question]) part.addEventListener('input', forgetExisting)

  const change = (): Change => {
    if (overwriting !== undefined) return { name: 'set', parameters: overwriting, base64: base64() }
    const path = question.querySelector<HTMLInputElement>(':checked')?.value
    return { name: 'create', parameters: path === undefined ? place() : { path, parents: 'true' }, base64: base64() }
  }
  const conflict = async ({ code, meanings, path }: Failure): Promise<boolean> => {
    if (meanings !== undefined) {
      replace(question, h('fieldset', {}, h('legend', {}, 'What do you mean?'), meanings.map(choiceOf)))
      return true
    }
    // Another name is the usual remedy for a child.
    if (path === undefined || 'name' in place() || (code !== 'NODE_EXISTS' && overwriting === undefined)) return false
    const present = await presentValue(path)
    overwriting = present && { path, ...versionOf(present) }
    const effect = present && [h('p', {}, 'Your value would replace this one.'), changesOf(present, undefined)]
    replace(existing, conflictNote(present), effect)
    return true
  }
  showDialog(title, [top, question, h('label', {}, 'Value as text', value), about, existing], {
    get verb() {
      return overwriting === undefined ? 'Create' : `Overwrite version ${overwriting.version}`
    },
    progress: 'Saving…',
    outcome: ({ path }) => `${overwriting === undefined ? 'Created' : 'Saved'} ${path}.`,
    ...{ change, conflict, done },
  })
}

function choiceOf({ path, entry }: Meaning): Content {
  const words = entry
    ? ['The key ', typed(entry.key), ' of a shared map at ', typed(entry.map)]
    : ['The znode ', typed(path), ', and any parents that it lacks']
  const choice = h('input', { type: 'radio', name: 'meaning', value: path, required: true })
  return h('label', { class: 'choice' }, choice, h('span', {}, words))
}
