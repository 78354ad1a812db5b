// An OpenID Connect issuer on loopback.  It writes tokens to NAME.jwt in the working directory, prints its URL as JSON, and then a line
// for each request.
import { createHmac, generateKeyPairSync, sign } from "node:crypto";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";

const pairs = {
    RS256: generateKeyPairSync("rsa", { modulusLength: 2048 }),
    ES256: generateKeyPairSync("ec", { namedCurve: "P-256" }),
    EdDSA: generateKeyPairSync("ed25519"),
};
const keys = Object.entries(pairs).map(([kid, pair]) => ({ kid, ...pair.publicKey.export({ format: "jwk" }) }));
const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
let issuer;

function token(alg, claims = {}, kid = alg) {
    const payload = { iss: issuer, aud: "gateway", sub: "ana", groups: ["staff"], exp: Date.now() / 1000 + 3600, ...claims };
    const text = `${encode({ alg, kid })}.${encode(payload)}`;
    const signature = alg === "HS256"
        ? createHmac("sha256", pairs[kid].publicKey.export({ format: "pem", type: "spki" })).update(text).digest()
        : sign(alg === "EdDSA" ? null : "sha256", Buffer.from(text), { key: pairs[alg].privateKey, dsaEncoding: "ieee-p1363" });
    return `${text}.${signature.toString("base64url")}`;
}

const server = createServer((request, response) => {
    console.log(request.url);
    response.end(JSON.stringify(request.url === "/keys" ? { keys } : { issuer, jwks_uri: `${issuer}/keys` }));
}).listen(0, "127.0.0.1", () => {
    issuer = `http://127.0.0.1:${server.address().port}`;
    const tokens = {
        expired: token("RS256", { exp: Date.now() / 1000 - 3600 }),
        stranger: token("RS256", { groups: [] }),
        unknown: token("EdDSA", {}, "retired"),
        hmac: token("HS256", {}, "RS256"),
    };
    for (const alg of Object.keys(pairs)) {
        tokens[alg] = token(alg);
        tokens[`altered-${alg}`] = token(alg, { sub: "budi" }).replace(/[^.]*$/, tokens[alg].split(".")[2]);
    }
    for (const [name, text] of Object.entries(tokens)) writeFileSync(`${name}.jwt`, `${text}\n`);
    console.log(JSON.stringify({ issuer }));
});
