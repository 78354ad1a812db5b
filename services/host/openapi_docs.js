// The page /docs: lists the operations of openapi.json, sends them, and shows each as curl, Python and JavaScript.

/**
 * @typedef {{type?: string, $ref?: string, allOf?: Schema[], properties?: Record<string, Schema>, required?: string[], items?: Schema,
 *   nullable?: boolean}} Schema
 * @typedef {Record<string, {schema: Schema}>} Content
 * @typedef {{summary: string, description?: string, parameters: {name: string, in: string, required: boolean}[],
 *   requestBody?: {content: Content}, responses: Record<string, {content?: Content}>}} Operation
 * @typedef {{method: string, url: string, headers: Record<string, string>, body?: string | File}} Call
 */

const SHOWN_MAX = 1 << 20; // characters of a response

/** @type {{info: {title: string}, components: {schemas: Record<string, Schema>}, paths: Record<string, Record<string, Operation>>}} */
const api = await (await fetch('openapi.json')).json();

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {(Node | string)[]} children
 */
function element(tag, ...children) {
  const node = document.createElement(tag);
  node.append(...children);
  return node;
}

/** @param {Schema} schema @returns {Schema} The same without references and allOf at its top. */
function resolve(schema) {
  if (schema.$ref) return resolve(api.components.schemas[schema.$ref.replace(/.*\//, '')] ?? {});
  const parts = schema.allOf?.map(resolve);
  if (!parts) return schema;
  return { type: 'object', properties: Object.assign({}, ...parts.map((p) => p.properties)), required: parts.flatMap((p) => p.required ?? []) };
}

/** @param {Schema} schema @param {string} indent @returns {string} */
function outline(schema, indent = '') {
  const { type = 'any', properties, required = [], items, nullable } = resolve(schema);
  const members = Object.entries(properties ?? {}).map(
    ([name, member]) => `${indent}  ${name}${required.includes(name) ? '' : '?'}: ${outline(member, `${indent}  `)}\n`);
  const text = items ? `[${outline(items, indent)}]` : properties ? `{\n${members.join('')}${indent}}` : type;
  return nullable ? `${text} or null` : text;
}

/** @param {Schema} schema The required members, with empty values. */
function blank(schema) {
  const { properties = {}, required = [] } = resolve(schema);
  /** @type {Record<string, unknown>} */
  const empty = { string: '', integer: 0, number: 0, boolean: false };
  return JSON.stringify(Object.fromEntries(required.map((name) => [name, empty[properties[name]?.type ?? ''] ?? {}])));
}

/** @param {Call} call @returns {Record<string, string>} */
function examples({ method, url, headers, body }) {
  const shell = (/** @type {string} */ text) => `'${text.replaceAll("'", "'\\''")}'`;
  const literal = JSON.stringify;
  const file = body instanceof File ? body.name : undefined;
  const curl = ['curl -N', method === 'GET' ? '' : `-X ${method}`, ...Object.entries(headers).map(([name, value]) => `-H ${shell(`${name}: ${value}`)}`),
    file ? `--data-binary ${shell(`@${file}`)}` : typeof body === 'string' ? `--data-raw ${shell(body)}` : '', shell(url)];
  const bytes = file ? `open(${literal(file)}, "rb").read()` : body === undefined ? 'None' : `${literal(body)}.encode()`;
  const data = file ? `, body: (await import("node:fs")).readFileSync(${literal(file)})` : body === undefined ? '' : `, body: ${literal(body)}`;
  return {
    curl: curl.filter(Boolean).join(' '),
    Python: `import sys, urllib.request
request = urllib.request.Request(${literal(url)}, ${bytes}, ${literal(headers)}, method="${method}")
for line in urllib.request.urlopen(request):
    sys.stdout.buffer.write(line)`,
    JavaScript: `const response = await fetch(${literal(url)}, {method: "${method}", headers: ${literal(headers)}${data}});
for await (const bytes of response.body) process.stdout.write(bytes);`,
  };
}

/** Shows the response as it arrives, so that a stream of events can be watched.
 * @param {Call} call @param {HTMLElement} output @param {AbortSignal} signal */
async function send({ url, ...options }, output, signal) {
  try {
    const response = await fetch(url, { ...options, signal });
    const type = response.headers.get('Content-Type') ?? '';
    const head = `${String(response.status)} ${type}\n\n`;
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    let text = '';
    output.textContent = head;
    for (let part; text.length < SHOWN_MAX && (part = (await reader?.read())?.value) !== undefined;) output.textContent = head + (text += part);
    await reader?.cancel();
    // Parsing would round integers of more than 15 digits.
    if (type.includes('json') && text.length < SHOWN_MAX && !/[:,[]\d{16}/.test(text)) output.textContent = head + JSON.stringify(JSON.parse(text), null, 2);
  } catch (error) {
    if (!signal.aborted) output.append(`\n${String(error)}`);
  }
}

/** @param {string} method @param {string} path @param {Operation} operation */
function section(method, path, operation) {
  const fields = operation.parameters.map((parameter) => ({ ...parameter, input: Object.assign(element('input'), { required: parameter.required }) }));
  const json = operation.requestBody?.content['application/json']?.schema;
  const text = Object.assign(element('textarea'), { value: json ? blank(json) : '' });
  const file = Object.assign(element('input'), { type: 'file' });

  /** @returns {Call} */
  const read = () => {
    const given = (/** @type {string} */ place) => Object.fromEntries(fields.filter((f) => f.in === place && f.input.value).map((f) => [f.name, f.input.value]));
    const filled = path.replace(/\{(\w+)\}/g, (_, /** @type {string} */ name) => encodeURIComponent(given('path')[name] ?? name.toUpperCase()).replaceAll('%2F', '/'));
    const url = new URL(`.${filled}`, location.href);
    url.search = String(new URLSearchParams(given('query')));
    if (json) return { method, url: url.href, headers: { ...given('header'), 'Content-Type': 'application/json' }, body: text.value };
    return { method, url: url.href, headers: given('header'), ...(operation.requestBody && { body: file.files?.[0] ?? new File([], 'FILE') }) };
  };

  const output = Object.assign(element('pre'), { className: 'response', ariaLive: 'polite', tabIndex: 0 });
  const code = element('div');
  const form = element('form', element('p', operation.description ?? ''), ...fields.map((f) => element('label', `${f.name} (${f.in})`, f.input)));
  if (operation.requestBody) form.append(element('label', 'Body', json ? text : file), element('pre', json ? outline(json) : ''));
  form.append(element('button', 'Send'), output, code);
  for (const [status, { content = {} }] of Object.entries(operation.responses).filter(([status]) => status.startsWith('2')))
    for (const [type, { schema }] of Object.entries(content))
      form.append(element('h2', `Response ${status}: ${type}`), element('pre', type.includes('json') ? outline(schema) : ''));

  const details = element('details', element('summary', element('code', `${method} ${path}`), operation.summary), form);
  const showCode = () => { code.replaceChildren(...Object.entries(examples(read())).flatMap(([name, source]) => [element('h2', name), element('pre', source)])); };
  let running = new AbortController();
  showCode();
  form.addEventListener('input', showCode);
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    running.abort();
    running = new AbortController();
    void send(read(), output, running.signal);
  });
  details.addEventListener('toggle', () => { if (!details.open) running.abort(); });
  return details;
}

document.title = `${api.info.title}: HTTP API`;
document.querySelector('h1')?.replaceChildren(document.title);
for (const [path, operations] of Object.entries(api.paths))
  for (const [method, operation] of Object.entries(operations)) document.querySelector('main')?.append(section(method.toUpperCase(), path, operation));

export {};
