# What Compose files and test containers run with the `mc` in MinIO's image. URL, KEY and SECRET name the server.

mkdir -p site/css
echo hello > site/index.html
echo 'a { }' > "site/css/a b+c.css"
head -c 9000000 /dev/zero > large.bin
echo '{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::web/*"]}]}' > web.json

mc alias set s "$URL" "$KEY" wrong-secret
mc --insecure alias set s "$URL" "$KEY" "$SECRET" --api s3v4
mc ready s
mc ls site large.bin
mc ls -r site
mc cat site/index.html
mc mb s/web
mc mb s/web
mc mb --ignore-existing --with-versioning s/kept/in/here
mc cp -r site s/web/whole
mc cp --recursive site/ s/web
mc cp site s/web
mc cp large.bin s/web/whole
mc cp s/web/index.html s/kept/copy.html
mc ls -r s/web
mc ls s/web/whole
mc ls s/missing
mc cat s/kept/copy.html "s/web/css/a b+c.css"
mc stat s/web/missing
mc cp -r s/web/whole out
check cmp large.bin out/whole/large.bin
mc rm s/web/missing
mc rm -r s/web/whole
mc rm -r --force s/web/whole
echo changed > site/index.html
rm site/css/*
mc mirror --overwrite --remove site s/web
mc mirror --remove s/web/missing/ out
mc mirror --remove "" s/web
mc cp -v large.bin s/web
mkdir mirrored
ln -s ../out mirrored/link
mc mirror --remove s/web mirrored
check cmp large.bin out/whole/large.bin
mc anonymous set download s/web
mc anonymous set upload s/web/inbox/
check curl -fsS -w '%{content_type}\n' "$URL/web/index.html"
check real anonymous get s/web/inbox/
mc anonymous set none s/web
mc anonymous get s/web
check curl -s -o /dev/null -w '%{http_code}\n' "$URL/web/index.html"
check curl -s -o /dev/null -w '%{http_code}\n' -T web.json "$URL/web/inbox/a"
mc version enable s/web
mc ilm rule add s/web --expire-days 3 --prefix tmp/
mc event add s/kept arn:minio:sqs::PRIMARY:webhook --event delete --suffix .png
check real event ls s/kept

printf 'site\nsite-secret\n' | mc admin user add s
mc admin policy create s web web.json
mc admin policy attach s web --user=site
mc admin policy attach s web --user site
mc admin policy attach s missing --user site
mc admin user svcacct add s site --access-key deploy --secret-key deploy-secret
MC_HOST_d="${URL/\/\////deploy:deploy-secret@}" mc ls -r d/web
MC_HOST_d="${URL/\/\////deploy:deploy-secret@}" mc ls d/kept
mc admin user rm s site
mc admin user info s site
mc rb s/kept
mc rb --force s/kept s/web
