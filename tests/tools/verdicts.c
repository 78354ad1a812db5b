/* verdicts SOURCE...: prints what `dsdn-replay --verify --require authorised --json` prints for each source, one line each.  A directory is exported
 * to NAME.dsdn in the current one, and that is verified.  For test_verifier.sh, which has too many logs to start a process for each. */
#include "products/audit/audit.h"
#include "views/output.h"

#include <string.h>

int main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct audit_options options = {AUDIT_DEFAULTS, .arguments = {{argv[i]}, 1}, .jobs = 1, .quiet = true, .out = stdout, .err = stderr};
        struct audit_options exporting = options;
        char archive[300];
        if (is_directory(argv[i])) {
            snprintf(archive, sizeof archive, "%s.dsdn", basename(argv[i]));
            exporting.output = archive;
            if (audit_export(&exporting, &error)) return fprintf(stderr, "%s: %s\n", argv[i], error.message), 1;
            options.arguments.items[0] = archive;
        }
        options.verify = options.json = true;
        options.require = "authorised";
        (void)audit_replay(&options, &error);
    }
    return 0;
}
