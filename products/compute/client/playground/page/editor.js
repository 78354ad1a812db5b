// A small code editor: a text area with line numbers, colours and indentation.

const keywords = 'as break case char const continue default defer do double else enum extern false float fn for func go goto if impl ' +
  'import in int let long loop match mod mut nil package pub range return short sizeof static struct switch true type typedef ' +
  'union unsigned use var void while';

// The name of each group is a class in style.css.  One pattern is close enough for C, Go and Rust.
const tokens = new RegExp([
  String.raw`(?<comment>//.*|/\*[^]*?(?:\*/|$(?![^])))`,
  String.raw`(?<string>"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])'|<[\w/]+\.h>)`,
  String.raw`(?<number>\b\d[\w.]*)`,
  String.raw`(?<keyword>^#\w+|\b(?:${keywords.replaceAll(' ', '|')})\b)`,
].join('|'), 'gm');

const colouredMax = 50000; // characters; longer text stays plain, so that typing stays fast

/**
 * Splits text at the matches of a global pattern, and replaces each with a node.
 * @param {string} text
 * @param {RegExp} pattern
 * @param {(match: RegExpMatchArray) => Node} make
 * @returns {DocumentFragment}
 */
export function decorate(text, pattern, make) {
  const parts = document.createDocumentFragment();
  let end = 0;
  for (const match of text.matchAll(pattern)) {
    const start = match.index ?? 0;
    parts.append(text.slice(end, start), make(match));
    end = start + match[0].length;
  }
  parts.append(text.slice(end));
  return parts;
}

/** @param {RegExpMatchArray} match */
function colour(match) {
  const kind = Object.entries(match.groups ?? {}).find(([, text]) => text !== undefined)?.[0];
  return Object.assign(document.createElement('span'), {className: kind, textContent: match[0]});
}

export class Editor {
  /** Tab indents, except directly after Escape, or while the user is only passing through with Tab. */
  #tabLeaves = true;

  /**
   * @param {HTMLTextAreaElement} area
   * @param {HTMLElement} colours shows the text, behind the transparent area
   * @param {HTMLElement} numbers
   */
  constructor(area, colours, numbers) {
    this.area = area;
    this.colours = colours;
    this.numbers = numbers;
    this.indent = '    ';
    area.addEventListener('input', () => this.#draw());
    area.addEventListener('keydown', (event) => this.#onKey(event));
    area.addEventListener('click', () => { this.#tabLeaves = false; });
    area.addEventListener('blur', () => { this.#tabLeaves = true; });
  }

  get text() {
    return this.area.value;
  }

  set text(value) {
    this.area.value = value;
    this.area.setSelectionRange(0, 0);
    this.area.parentElement?.scrollTo(0, 0);
    this.indent = value.includes('\n\t') ? '\t' : '    ';
    this.#draw();
  }

  /**
   * Moves the caret.  Both numbers start at 1.
   * @param {number} line
   * @param {number} column
   */
  goTo(line, column) {
    const before = this.text.split('\n').slice(0, line - 1);
    const at = before.reduce((sum, text) => sum + text.length + 1, 0) + column - 1;
    const height = parseFloat(window.getComputedStyle(this.area).lineHeight);
    this.area.setSelectionRange(at, at);
    this.area.focus();
    this.area.parentElement?.scrollTo(0, (line - 5) * height);
  }

  #draw() {
    const text = this.text;
    this.colours.replaceChildren(text.length > colouredMax ? text : decorate(text, tokens, colour), '\n');
    this.numbers.textContent = text.split('\n').map((_, i) => i + 1).join('\n');
    this.area.scrollTo(0, 0); // the parent scrolls
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    const plain = !(event.shiftKey || event.ctrlKey || event.metaKey || event.altKey || event.isComposing);
    const {selectionStart: start, selectionEnd: end} = this.area;
    let typed = '';
    if (plain && event.key === 'Tab' && !this.#tabLeaves && start === end) {
      typed = this.indent;
    } else if (plain && event.key === 'Enter') {
      const line = this.text.slice(0, start).split('\n').at(-1) ?? '';
      typed = `\n${line.match(/^\s*/)?.[0]}${line.endsWith('{') ? this.indent : ''}`;
    }
    if (event.key !== 'Tab') this.#tabLeaves = event.key === 'Escape';
    // Unlike setRangeText, this command can be undone.
    if (typed && document.execCommand('insertText', false, typed)) event.preventDefault();
  }
}
