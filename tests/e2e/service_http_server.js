// The service of test_service_http.sh.
const {createHash} = require('node:crypto');
const http = require('node:http');

const listeners = new Set();
const routes = {
    '/': (request, response) => response.end('hello'),
    '/echo': (request, response) => request.pipe(response),
    '/hash': async (request, response) => {
        const hash = createHash('sha256');
        for await (const piece of request) hash.update(piece);
        response.end(hash.digest('hex'));
    },
    '/api/headers': (request, response) => response.end(JSON.stringify({method: request.method, ...request.headers})),
    '/login': (request, response) => response.writeHead(302, {
        'Location': `http://${request.headers.host}/api/headers`,
        'Set-Cookie': ['a=1; Domain=localhost', 'b=2'],
    }).end(),
    '/refuse': (request, response) => response.writeHead(413).end('too much'),
    '/events': (request, response) => {
        listeners.add(response.on('close', () => listeners.delete(response)));
        response.writeHead(200, {'Content-Type': 'text/event-stream'}).write('data: first\n\n');
    },
    '/announce': (request, response) => {
        for (const listener of listeners) listener.write('data: next\n\n');
        response.end(`${listeners.size} listeners`);
    },
    '/crash': () => process.exit(1),
};

http.createServer((request, response) => (routes[request.url] ?? routes['/'])(request, response))
    .on('upgrade', (request, socket) => {
        socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
        socket.on('error', () => socket.destroy()).pipe(socket);
    })
    .listen(process.env.PORT);
