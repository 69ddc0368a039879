# A set-up script as people write them for MinIO, and then what its users may do.
# `store` is the root user's alias. `as KEY SECRET` points the alias `user` at a gateway, which may be another one.

cat > photos.json <<'EOF'
{
  "Version": "2012-10-17",
  "Statement": [
    { "Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::photos/*"] },
    { "Effect": "Deny", "Action": ["s3:DeleteObject"], "Resource": ["arn:aws:s3:::photos/keep/*"] }
  ]
}
EOF
cat > view.json <<'EOF'
{
  "Version": "2012-10-17",
  "Statement": [{ "Effect": "Allow", "Action": ["s3:GetObject", "s3:GetBucketLocation"], "Resource": ["arn:aws:s3:::*"] }]
}
EOF
cat > cleaner.json <<'EOF'
{
  "Version": "2012-10-17",
  "Statement": [{ "Effect": "Allow", "Action": ["s3:ListBucket", "s3:DeleteObject"], "Resource": ["arn:aws:s3:::logs/*"] }]
}
EOF
cat > helpdesk.json <<'EOF'
{
  "Version": "2012-10-17",
  "Statement": [
    { "Effect": "Allow", "Action": ["admin:ListUsers", "admin:GetGroup", "admin:EnableUser"] },
    { "Effect": "Deny", "Action": ["admin:CreateServiceAccount"] }
  ]
}
EOF
echo hello > file

mc mb --ignore-existing --with-versioning store/photos store/logs
mc admin policy create store photos photos.json
mc admin policy create store helpdesk helpdesk.json
mc admin policy create store cleaner cleaner.json
mc admin policy ls store
mc admin policy info store photos
mc admin policy info store consoleAdmin
mc admin policy info store missing

mc admin user add store app app-secret
mc admin user add store admin admin-secret
mc admin user add store desk desk-secret
as app app-secret
mc cp file user/photos/a.txt
mc admin policy attach store photos --user app
mc cp file "user/photos/keep/a b.txt" --attr Owner=zoe
mc ls --recursive user/photos
mc rm "user/photos/keep/a b.txt"
mc rm --force --versions "user/photos/keep/a b.txt"
mc cp file user/logs/a.txt
mc admin user ls user
mc admin policy rm store photos

mc admin group add store shippers app desk
mc admin group add store shippers missing
mc admin policy attach store writeonly readonly --group shippers
mc cp file user/logs/a.txt
mc admin group ls store
mc admin group info store shippers
mc admin user info store app
mc admin user policy store app
mc admin policy entities store --user app --group shippers --policy photos
mc admin group disable store shippers
mc cat user/logs/a.txt
mc cat "user/photos/keep/a b.txt"
mc admin group enable store shippers
mc cat user/logs/a.txt
mc admin group rm store shippers
mc admin group rm store shippers app desk
mc cat user/logs/a.txt
mc admin group rm store shippers
mc admin group info store shippers

mc admin user svcacct add store app --access-key viewer --secret-key viewer-secret --policy view.json --name Viewer --description "Shows photos"
mc admin user svcacct add store app --access-key viewer --secret-key viewer-secret
mc admin user svcacct add store rootuser --access-key backup --secret-key backup-secret
mc admin accesskey create user --access-key own --secret-key own-secret
mc admin user svcacct ls store app
mc admin user svcacct info store viewer
mc admin user svcacct info store own
mc admin accesskey ls store --all --users-only
as viewer viewer-secret
mc cat "user/photos/keep/a b.txt"
mc cp file user/photos/b.txt
mc cat user/logs/a.txt
mc admin accesskey disable store viewer
mc cat "user/photos/keep/a b.txt"
mc admin user svcacct enable store viewer
mc admin accesskey edit store viewer --secret-key second-secret
as viewer second-secret
mc cat "user/photos/keep/a b.txt"
mc admin user disable store app
mc cat "user/photos/keep/a b.txt"

mc admin policy attach store helpdesk cleaner --user desk
as desk desk-secret
mc rm --force --versions user/logs/a.txt
mc ls --versions store/logs
mc admin user enable user app
mc admin user disable user app
mc admin user ls user
mc quota set user/logs --size 1KiB
mc admin policy attach store consoleAdmin --user admin
as admin admin-secret
mc admin user rm user desk
mc admin policy rm user helpdesk
mc admin user enable user app
mc admin policy detach user photos --user app
as own own-secret
mc cat "user/photos/keep/a b.txt"
mc admin user rm store app
mc admin user svcacct info store own
as backup backup-secret
mc admin user ls user
mc admin accesskey rm store backup
mc cat "user/photos/keep/a b.txt"

mc quota set store/logs --size 1GiB
mc quota info store/logs
mc quota clear store/logs
mc quota info store/logs
mc quota info store/missing

mc ilm rule import store/logs <<'EOF'
{ "Rules": [{ "ID": "deleted", "Status": "Enabled", "DelMarkerExpiration": { "Days": 7 } }] }
EOF
mc ilm rule add store/logs --prefix tmp/ --expire-days 30 --expire-all-object-versions
mc ilm rule export store/logs

mc event add store/logs arn:minio:sqs::PRIMARY:webhook
mc event add store/photos arn:minio:sqs::PRIMARY:webhook --event put --suffix .jpg
mc event add --ignore-existing store/photos arn:minio:sqs::PRIMARY:webhook --event put --suffix .jpg
mc event add store/photos arn:minio:sqs::MISSING:webhook --event delete
mc event ls store/logs
mc event ls store/photos
mc event rm store/logs arn:minio:sqs::PRIMARY:webhook
mc event ls store/logs
