# shellcheck shell=bash
diff -r photos restored
cmp photos/cat.jpg cat.jpg
longer_checks
[ -z "$(s3cmd sync photos/ s3://archive/2026/)" ]
curl -fsS "$(s3cmd signurl 's3://archive/2026/a b+c/é & ü/日本語.txt' +600)" | cmp - 'photos/a b+c/é & ü/日本語.txt'
refused 403 curl -fsS "$(s3cmd signurl s3://archive/2026/cat.jpg 1000000000)"
s3cmd put --acl-public photos/cat.jpg s3://archive/public
s3cmd info s3://archive/public | grep -F "*anon*: READ"
s3cmd del s3://archive/public
echo "multipart_copy_chunk_size_mb = 7" >>~/.s3cfg
s3cmd cp s3://archive/2026/film.mp4 s3://archive/copy
s3cmd mv s3://archive/copy s3://archive/moved
s3cmd modify s3://archive/moved --mime-type text/x-film
s3cmd info s3://archive/moved | grep text/x-film
s3cmd info s3://archive

forget_local_data
s3cmd get s3://archive/moved moved
cmp photos/film.mp4 moved
s3cmd rb --recursive s3://archive
