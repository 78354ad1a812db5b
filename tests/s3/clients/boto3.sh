# shellcheck shell=bash
cmp photos/film.mp4 film.mp4
longer_checks
forget_local_data
python3 - <<'END'
import boto3
from urllib.request import urlopen

s3 = boto3.client("s3")  # with the default settings, which presign with version 2
note = {"Bucket": "reports", "Key": "2026/note.txt"}
assert urlopen(s3.generate_presigned_url("get_object", Params=note)).read() == b"hello"
named = urlopen(s3.generate_presigned_url("get_object", Params={**note, "ResponseContentDisposition": 'attachment; filename="a b"'}))
assert named.headers["Content-Disposition"] == 'attachment; filename="a b"'
s3.copy({"Bucket": "reports", "Key": "2026/film.mp4"}, "reports", "copy")
assert s3.get_object(Bucket="reports", Key="copy")["Body"].read() == open("film.mp4", "rb").read()
bucket = boto3.resource("s3").Bucket("reports")
bucket.objects.all().delete()
bucket.delete()
END
