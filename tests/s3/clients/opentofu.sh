# shellcheck shell=bash
longer_checks

# Two runs start at once.  The one that gets the lock holds it until the other has ended.
cat >main.tf <<'END'
resource "terraform_data" "slow" {
  input = "applied"
  provisioner "local-exec" {
    command = "echo >>entered; for i in $(seq 1200); do [ -s statuses ] && exit; sleep 0.1; done; exit 1"
  }
}
output "result" { value = terraform_data.slow.output }
END
for run in 1 2; do
    (tofu apply -auto-approve -no-color >"run.$run" 2>&1 && echo won || echo lost) >>statuses &
done
wait
cat run.1 run.2
[ "$(xargs <statuses)" = "lost won" ]
[ "$(wc -l <entered)" = 1 ]
grep 'Error acquiring the state lock' run.1 run.2
grep PreconditionFailed run.1 run.2

forget_local_data
[ "$(tofu output -raw result)" = applied ]
tofu destroy -auto-approve
