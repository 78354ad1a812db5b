# shellcheck shell=bash
cmp photos/film.mp4 film.mp4
longer_checks
forget_local_data
python3 - <<'END'
import boto3
import subprocess
from urllib.request import urlopen

s3 = boto3.client("s3")  # with the default settings, which presign with version 2
note = {"Bucket": "reports", "Key": "2026/note.txt"}
assert urlopen(s3.generate_presigned_url("get_object", Params=note)).read() == b"hello"
named = urlopen(s3.generate_presigned_url("get_object", Params={**note, "ResponseContentDisposition": 'attachment; filename="a b"'}))
assert named.headers["Content-Disposition"] == 'attachment; filename="a b"'
upload = s3.generate_presigned_url("put_object", Params={**note, "ContentType": "image/jpeg", "Metadata": {"by": "a b"}})
subprocess.run(["curl", "-fsS", "-T", "photos/cat.jpg", "-H", "Content-Type: image/jpeg", upload], check=True)
assert s3.head_object(**note)["Metadata"] == {"by": "a b"}
if "ChecksumSHA512" in s3.meta.service_model.shape_for("PutObjectRequest").members:
    for name in "cat.jpg", "film.mp4":
        s3.upload_file("photos/" + name, "reports", name, {"ChecksumAlgorithm": "SHA512", "ServerSideEncryption": "AES256"})
        got = s3.get_object(Bucket="reports", Key=name)
        assert got["Body"].read() == open("photos/" + name, "rb").read() and got["ChecksumSHA512"] and got["ServerSideEncryption"]
for signer in s3, boto3.client("s3", config=boto3.session.Config(signature_version="s3v4")):
    form = signer.generate_presigned_post("reports", "posted/${filename}", {"acl": "public-read"}, [{"acl": "public-read"}])
    fields = [word for field in form["fields"].items() for word in ("--form-string", "=".join(field))]
    subprocess.run(["curl", "-fsS", *fields, "-F", "file=@photos/film.mp4", form["url"]], check=True)
    assert urlopen(form["url"] + "/posted/film.mp4").read() == open("film.mp4", "rb").read()
own_key = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
s3.upload_file("film.mp4", "reports", "closed", own_key)
assert s3.get_object(Bucket="reports", Key="closed", **own_key)["Body"].read() == open("film.mp4", "rb").read()
s3.copy({"Bucket": "reports", "Key": "2026/film.mp4"}, "reports", "copy")
assert s3.get_object(Bucket="reports", Key="copy")["Body"].read() == open("film.mp4", "rb").read()
bucket = boto3.resource("s3").Bucket("reports")
bucket.objects.all().delete()
bucket.delete()
END
