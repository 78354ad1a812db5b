#include "apps/cli/stream.h"

#include <errno.h>
#include <unistd.h>

static int open_file(struct stream *s, struct dsdn_error *error)
{
    int rc = dsdn_output_prepare(&s->output, &dsdn_io_system, s->path,
                                 DSDN_OUTPUT_REPLACE | DSDN_OUTPUT_TYPED, error);
    if (!rc) rc = dsdn_output_open(&s->output, false, error);
    if (rc) return rc;
    int fd = dup(s->output.fd);
    s->file = fd < 0 ? NULL : fdopen(fd, "wb");
    if (s->file) return DSDN_OK;
    rc = dsdn_fail_errno(error, errno, "cannot write %s", s->path);
    if (fd >= 0) close(fd);
    return rc;
}

int stream_open(struct stream *s, const char *path, struct dsdn_error *error)
{
    *s = (struct stream){.path = path, .to_file = !dsdn_output_is_stdout(path)};
    if (s->to_file) return open_file(s, error);
    s->file = stdout;
    return DSDN_OK;
}

int stream_close(struct stream *s, int rc, struct dsdn_error *error)
{
    if (s->file && (s->file == stdout ? fflush(s->file) : fclose(s->file)) != 0 && !rc)
        rc = dsdn_fail_errno(error, errno, "cannot write %s", s->path);
    if (!rc && s->to_file) rc = dsdn_output_commit(&s->output, error);
    dsdn_output_close(&s->output);
    return rc;
}
