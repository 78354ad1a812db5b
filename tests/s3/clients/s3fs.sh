# shellcheck shell=bash
trap 'fusermount -uqz mnt || true' EXIT
attach() { s3fs shared mnt -o url="$AWS_ENDPOINT_URL" -o use_path_request_style; }
attach
diff -r photos mnt/photos
longer_checks

# The same changes are made to the mount and to the local folder.
for top in . mnt; do
    echo more >>$top/photos/film.mp4
    echo patch | dd of=$top/photos/film.mp4 bs=1 seek=15000000 conv=notrunc status=none
    truncate -s 1000 $top/photos/cat.jpg
    chmod 600 $top/photos/film.mp4
    ln -s cat.jpg $top/photos/link
    mkdir $top/photos/folder
    mv "$top/photos/a b+c" $top/photos/renamed
    rm $top/photos/empty
done
fusermount -u mnt

forget_local_data
attach
diff -r --no-dereference photos mnt/photos
[ "$(stat -c %a mnt/photos/film.mp4)" = 600 ]
dsdn sync dsdn://shared/photos by-dsdn/
diff -r --no-dereference photos by-dsdn
[ "$(stat -c %a by-dsdn/film.mp4)" = 600 ]
rm -r mnt/photos
[ -z "$(ls -A mnt)" ]
