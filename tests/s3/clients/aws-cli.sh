# shellcheck shell=bash
# shellcheck disable=SC2154 # the script that sources this sets some of its variables
diff -r photos restored
cmp photos/cat.jpg cat.jpg
longer_checks
refused 403 curl -fsS "${url/cat.jpg/empty}"

# A second sync finds nothing to do, even with small pages.  Then it finds exactly the changes.
[ -z "$(aws s3 sync photos/ s3://photos/2026/ --page-size 2)" ]
echo more >>photos/cat.jpg
rm photos/empty
[ "$(aws s3 sync photos/ s3://photos/2026/ --delete --no-progress | wc -l)" = 2 ]

aws s3api head-object --bucket photos --key 2026/film.mp4 --checksum-mode ENABLED >metadata
grep '"ETag": .*-5' metadata
grep ChecksumCRC64NVME metadata
aws s3 mb s3://second
aws s3 mv s3://photos/best.mp4 s3://second/film.mp4
aws s3 cp - s3://second/piped --checksum-algorithm SHA256 <photos/film.mp4
refused PreconditionFailed aws s3api put-object --bucket second --key piped --if-none-match '*'

forget_local_data
aws s3 sync s3://photos/2026/ again/
diff -r photos again
aws s3 cp s3://second/film.mp4 - | cmp - photos/film.mp4
aws s3 cp s3://second/piped - | cmp - photos/film.mp4
aws s3 rb --force s3://second

# With a web identity, the client gets temporary credentials by itself.
unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
export AWS_ROLE_ARN=arn:aws:iam::000000000000:role/staff AWS_WEB_IDENTITY_TOKEN_FILE=$token_file
aws s3 cp photos/film.mp4 s3://photos/ana/film.mp4
curl -fsS "$(aws s3 presign s3://photos/ana/film.mp4)" | cmp - photos/film.mp4
refused AccessDenied aws s3 ls s3://photos/2026/
