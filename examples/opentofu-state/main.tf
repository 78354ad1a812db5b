terraform {
  required_version = ">= 1.10"

  backend "s3" {
    key            = "example.tfstate"
    use_lockfile   = true
    use_path_style = true

    # There is no AWS account to check.
    skip_credentials_validation = true
    skip_requesting_account_id  = true
    skip_metadata_api_check     = true
  }
}

# Stands for real infrastructure.  It takes until the file `finish` exists.
resource "terraform_data" "server" {
  input = "running"

  provisioner "local-exec" {
    command = "touch started; until [ -e finish ]; do sleep 0.1; done"
  }
}

output "server" {
  value = terraform_data.server.output
}
