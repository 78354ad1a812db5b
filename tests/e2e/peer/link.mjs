// A peer link: TLS, frames, HELLO, PING and BYE (docs/formats/peers.md).
import { X509Certificate } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import tls from 'node:tls';
import { Identity, Reader, hex, join, u16, u32, u64, u8, zeros } from './bytes.mjs';

export const PORT = 45831;
export const [CONTROL, GOSSIP, BULK] = [0, 1, 2];
export const [OK, BUSY, NOT_FOUND, UNSUPPORTED, REFUSED] = [0, 1, 2, 3, 4];
export const [HELLO, PING, BYE] = [0x01, 0x02, 0x03];
export const [RECORD, GET_PEERS, PEER] = [0x10, 0x11, 0x12];
export const [SPANS, RECENT, PROOFS, HEADERS, STEP, PACKED] = [0x20, 0x21, 0x22, 0x23, 0x24, 0x25];
export const [GENESIS, CHECKPOINTS, DECLARATIONS, MANIFEST, PART] = [0x30, 0x31, 0x32, 0x33, 0x34];
export const [BEACONS, FOLLOW, SUBMIT] = [0x50, 0x51, 0x52];
const FRAME_MAX = 16384;

export const address = (ipv4, port) => join(zeros(10), hex('ffff'), Buffer.from(ipv4.split('.').map(Number)), u16(port));

export function frame({ kind, lane, number = 0, response = false, more = false, body = zeros(0) }) {
    return join(u16(body.length), u8(kind), u8(more | (response << 1) | (lane << 2)), u32(number), body);
}

export class Link extends EventEmitter {
    #input = zeros(0);
    #unfinished = [[], [], [], []];
    #waiting = new Map();
    #number = 0;
    #unread = [];

    constructor(socket) {
        super();
        if (socket.alpnProtocol !== 'dsdn/1') throw new Error('the other side is not a peer');
        this.socket = socket.setNoDelay();
        this.key = socket.getPeerX509Certificate().publicKey.export({ format: 'der', type: 'spki' }).subarray(-32);
        const pings = setInterval(() => this.request(PING, CONTROL).catch(() => {}), 15000);
        socket.on('data', (bytes) => this.#read(bytes));
        socket.on('error', (error) => (this.ending ??= error.message));
        socket.on('close', () => {
            clearInterval(pings);
            this.ending ??= 'closed without BYE';
            for (const { reject } of this.#waiting.values()) reject(new Error(this.ending));
            this.emit('change');
        });
    }

    #read(bytes) {
        let input = join(this.#input, bytes);
        for (let end; input.length >= 8 && input.length >= (end = 8 + input.readUInt16LE()); input = input.subarray(end)) {
            const flags = input[3];
            const lane = (flags >> 2) & 3;
            this.#unfinished[lane].push(input.subarray(8, end));
            if (flags & 1) continue;
            const body = Buffer.concat(this.#unfinished[lane].splice(0));
            this.#receive({ kind: input[2], lane, number: input.readUInt32LE(4), response: Boolean(flags & 2), body });
        }
        this.#input = input;
    }

    #receive(message) {
        const { kind, number, body } = message;
        if (message.response) {
            this.#waiting.get(number)?.resolve(body);
            this.#waiting.delete(number);
        } else if (kind === BYE) {
            this.ending = `BYE ${body[0]}: ${body.subarray(1)}`;
            this.socket.end();
        } else if (kind === PING) {
            this.respond(message, u8(OK));
            this.pinged = true;
            this.emit('change');
        } else if (this.handler) {
            this.handler(message);
        } else {
            if (number) this.respond(message, u8(UNSUPPORTED));
            this.#unread.push(message);
            this.emit('change');
        }
    }

    // From now on this function gets every notification and request but PING and BYE.
    handle(handler) {
        this.handler = handler;
        this.#unread.splice(0).filter(({ number }) => !number).forEach(handler);
    }

    send(message) {
        const body = message.body ?? zeros(0);
        for (let offset = 0, more = true; more; offset += FRAME_MAX) {
            more = body.length > offset + FRAME_MAX;
            this.socket.write(frame({ ...message, more, body: body.subarray(offset, offset + FRAME_MAX) }));
        }
    }
    notify = (kind, lane, ...parts) => this.send({ kind, lane, body: join(...parts) });
    respond = (request, ...parts) => this.send({ ...request, response: true, body: join(...parts) });

    // The response, with its status.
    request(kind, lane, ...parts) {
        return new Promise((resolve, reject) => {
            if (this.socket.destroyed) throw new Error(this.ending);
            this.#waiting.set(++this.#number, { resolve, reject });
            this.send({ kind, lane, number: this.#number, body: join(...parts) });
        });
    }

    // A reader of the OK response to a request in the bulk lane.
    async ask(kind, ...parts) {
        for (;;) {
            const response = new Reader(await this.request(kind, BULK, ...parts));
            const status = response.u8();
            if (status === OK) return response;
            if (status !== BUSY) throw new Error(`request 0x${kind.toString(16)} got status ${status}`);
            await new Promise((resolve) => setTimeout(resolve, response.u32()));
        }
    }

    // The body of the oldest notification of this kind that has not been read.
    async next(kind) {
        const find = () => this.#unread.findIndex((message) => message.kind === kind);
        await this.until(() => find() >= 0);
        return this.#unread.splice(find(), 1)[0].body;
    }

    async until(condition) {
        while (!condition()) {
            if (this.socket.destroyed) throw new Error(this.ending);
            await once(this, 'change');
        }
    }

    // Waits for the end of the link, and returns the reason.
    async ended() {
        if (!this.socket.closed) await new Promise((resolve) => this.socket.once('close', resolve));
        return this.ending;
    }

    hello({ genesis = zeros(32), major = 1, role = 0, port = 0 } = {}) {
        const seen = address(this.socket.remoteAddress, this.socket.remotePort);
        return join(u16(major), u16(0), genesis, u8(role), u8(role === 1 ? 0 : 255), u16(port), u64(0), seen, u8(0));
    }

    // Exchanges HELLO, and returns what the other side says about itself.
    async greet(own = {}) {
        this.notify(HELLO, CONTROL, this.hello(own));
        const body = await this.next(HELLO);
        if (body.readUInt16LE() !== 1) throw new Error('incompatible version');
        const other = { genesis: body.subarray(4, 36), role: body[36], network: body.subarray(67, 67 + body[66]).toString() };
        if (own.genesis && !own.genesis.equals(other.genesis) && !other.genesis.equals(zeros(32))) throw new Error('another network');
        return other;
    }

    async bye() {
        this.notify(BYE, CONTROL, u8(0));
        await this.ended();
    }
}

const options = (identity) => ({
    key: identity.secret.export({ format: 'pem', type: 'pkcs8' }),
    cert: new X509Certificate(identity.certificate).toString(),
    minVersion: 'TLSv1.3',
    ALPNProtocols: ['dsdn/1'],
    requestCert: true,
    rejectUnauthorized: false, // there is no certificate authority; TLS proves that the other side has the key
});

export async function dial(host, identity = new Identity()) {
    const socket = tls.connect({ ...options(identity), host, port: PORT });
    await once(socket, 'secureConnect');
    return new Link(socket);
}

export async function listen(identity, accept, address = '0.0.0.0') {
    await once(tls.createServer(options(identity), (socket) => accept(new Link(socket))).listen(PORT, address), 'listening');
}
