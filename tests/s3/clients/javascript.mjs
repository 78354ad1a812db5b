// Checks what the example of docs/reference/s3-clients.md has stored, and then more of the SDK.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { GetObjectCommand, paginateListObjectsV2, S3, S3Client } from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";

const settings = { forcePathStyle: true, maxAttempts: 1 };
const s3 = new S3(settings), client = new S3Client(settings), Bucket = "uploads";
const cat = readFileSync("photos/cat.jpg"), film = readFileSync("photos/film.mp4");
async function holds(Key, bytes, options = {}) {
    const { Body } = await s3.getObject({ Bucket, Key, ...options });
    assert.ok(Buffer.from(bytes).equals(await Body.transformToByteArray()), Key);
}

await holds("cat.jpg", cat);
await holds("note.txt", "hello");
await holds("film.mp4", film.subarray(5242000, 5243001), { Range: "bytes=5242000-5243000" });
assert.match((await s3.headObject({ Bucket, Key: "film.mp4" })).ETag, /-\d+"$/);

// The checksum of a stream is sent as a trailer.
for (const ChecksumAlgorithm of ["CRC32", "CRC32C", "SHA1", "SHA256"]) {
    const Key = `a b+c/é & ${ChecksumAlgorithm}`, Body = Readable.from([cat.subarray(0, 70000), cat.subarray(70000)]);
    await s3.putObject({ Bucket, Key, Body, ContentLength: cat.length, ChecksumAlgorithm });
    const head = await s3.headObject({ Bucket, Key, ChecksumMode: "ENABLED" });
    assert.ok(head[`Checksum${ChecksumAlgorithm}`]);
    assert.equal(head.ContentEncoding, undefined);
    await holds(Key, cat);
}
await new Upload({ client, params: { Bucket, Key: "empty", Body: Readable.from([]) } }).done();
await holds("empty", "");

await assert.rejects(s3.putObject({ Bucket, Key: "cat.jpg", Body: "other", ChecksumCRC32: "AAAAAQ==" }), { name: "BadDigest" });
await assert.rejects(s3.getObject({ Bucket, Key: "absent" }), { name: "NoSuchKey" });
const url = await getSignedUrl(client, new GetObjectCommand({ Bucket, Key: "cat.jpg" }));
assert.ok(cat.equals(Buffer.from(await (await fetch(url)).arrayBuffer())));

const Objects = [];
for await (const page of paginateListObjectsV2({ client, pageSize: 3 }, { Bucket })) Objects.push(...page.Contents.map(({ Key }) => ({ Key })));
assert.equal(Objects.length, 8);
assert.equal((await s3.deleteObjects({ Bucket, Delete: { Objects } })).Deleted.length, 8);
await s3.deleteBucket({ Bucket });
